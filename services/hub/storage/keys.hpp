// Where things are in the store (README.md, "Keys").
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/digest.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/store/store.hpp"
#include "services/control/records.hpp"

namespace hyps::hub {

inline constexpr const char* kModels = "m/";
inline constexpr const char* kPlans = "p/";
inline constexpr const char* kSuccessors = "s/";
inline constexpr const char* kWorkers = "w/";
inline constexpr const char* kConditions = "l/";
inline constexpr const char* kDrains = "x/";
inline constexpr const char* kJobs = "j/";
inline constexpr const char* kUnannounced = "u/";
inline constexpr const char* kFeatureMaps = "c/";
inline constexpr const char* kFeatureMapRefs = "d/";
inline constexpr const char* kFiles = "F/";
inline constexpr const char* kFileParts = store::kFilePrefix;
inline constexpr const char* kTotals = "t/";
inline constexpr const char* kReputations = "r/";
inline constexpr const char* kUnconfirmed = "n/";
inline constexpr const char* kLastAnswers = "a/";
inline constexpr const char* kProfiles = "y/";
inline constexpr const char* kSamples = "z/";
inline constexpr const char* kClientRecords = "o/";
inline constexpr const char* kRetainedInputs = "i/";
inline constexpr const char* kCameraEvents = "e/";
inline constexpr const char* kEventPictures = "g/";
inline constexpr const char* kScenes = "h/";
inline constexpr const char* kCounts = "k/";
inline constexpr const char* kKnownImages = "q/";
inline constexpr const char* kOutbox = "v/";
inline constexpr const char* kLanes = "L/";
inline constexpr const char* kParkedJobs = "Q/";
inline constexpr const char* kParkedPlaces = "W/";
inline constexpr const char* kInputStreams = "I/";
inline constexpr const char* kOutboxExtent = "outbox";
inline constexpr const char* kSubscribers = "subscribers";
inline constexpr const char* kIncidents = "incidents";
inline constexpr const char* kHour = "hour";
inline constexpr const char* kAlerts = "alerts";
inline constexpr const char* kClaims = "claims";
inline constexpr const char* kDevices = "devices";
inline constexpr const char* kFormat = "format";

std::string model_key(const ModelName& model);
std::string plan_key(const PlanId& plan);
std::string successor_key(const ModelName& model);
std::string worker_key(const WorkerId& worker);
std::string condition_key(const WorkerId& worker);
std::string drain_key(const WorkerId& worker);
std::string profile_key(const WorkerId& worker);  // JSON, as it came
std::string samples_key(const WorkerId& worker);  // CSV, likewise
std::string job_key(const JobId& job);
std::string unannounced_key(const JobId& job);
std::string feature_map_key(const JobId& job, const std::string& tensor);
std::string feature_map_ref_key(const JobId& job, const std::string& tensor);
std::string feature_maps_of(const JobId& job);      // prefix
std::string feature_map_refs_of(const JobId& job);  // prefix
std::string file_key(const Digest& file);
std::string file_part_key(const Digest& file, std::uint64_t offset);
std::string file_parts_of(const Digest& file);  // prefix
std::string totals_key(const ModelName& model);
std::string reputation_key(const WorkerId& worker);
std::string unconfirmed_key(const JobId& job, const PartitionName& partition);
std::string last_answer_key(const ModelName& model, const std::string& source);
std::string outbox_key(std::int64_t number);
std::string camera_event_key(std::uint64_t sequence);
std::string event_picture_key(std::uint64_t sequence);

// How control nodes replicate a key. A prefix counts as local if it may hold local keys.
control::Placement placement_of(std::string_view key);

struct FilePart {
  Digest file;
  std::uint64_t offset = 0;
};
std::optional<FilePart> parse_file_part_key(std::string_view key);

}  // namespace hyps::hub
