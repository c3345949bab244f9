// What the hub does with the definitions of cameras: it lists them, and turns them off and on.
#pragma once

#include "services/hub/api/api.hpp"

namespace hyps::hub {

inline constexpr const char* kCameraSwitches = "hyps/camera/+/switch";

// It ignores other topics.
void on_camera_switch(Api& api, const std::string& topic, const Blob& payload);

// The reply to the query `cameras`, which has no address.
std::string cameras_text(const Api& api);
// Whether the job is a recheck, or a frame of a camera that is gone or has another model now.
bool is_without_camera(const ClientRecords& records, const JobSummary& job);

bool has_masks(const ClientRecords& records, const std::string& camera);

// Whether an operator has made the job's model and source a camera, which is turned on.
bool is_of_mqtt_camera(const ClientRecords& records, const JobSummary& job);

}  // namespace hyps::hub
