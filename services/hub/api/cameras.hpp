// What the hub does with the definitions of cameras: it lists them, turns them off and on, and lets
// their pictures and counts follow each change.
#pragma once

#include "services/hub/api/api.hpp"
#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

inline constexpr const char* kCameraSwitches = "hyps/camera/+/switch";

// It ignores other topics.
void on_camera_switch(Api& api, const std::string& topic, const Blob& payload);

// Drops the pictures of the cameras whose view has changed, and renames the stored crossings of
// lines that were renamed or turned.
void follow_camera_changes(Api& api, FinishedJobs& finished, JobStore& store);
// Drops the frames that finished after such a change.
void drop_late_frames(const ClientRecords& records, FinishedJobs& finished, JobStore& store);

// The reply to the query `cameras`, which has no address.
std::string cameras_text(const Api& api);
// Whether the job is a recheck, or an image of a camera that is off, is gone, or has another model
// or view now.
bool is_without_camera(const ClientRecords& records, const JobSummary& job);

bool has_masks(const ClientRecords& records, const std::string& camera);

// Whether an operator has made the job's model and source a camera, which is turned on.
bool is_of_mqtt_camera(const ClientRecords& records, const JobSummary& job);

}  // namespace hyps::hub
