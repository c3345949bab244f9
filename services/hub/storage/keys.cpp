#include "services/hub/storage/keys.hpp"

#include <fmt/format.h>

#include <charconv>

#include "common/plan/partition/plan.hpp"

namespace hyps::hub {

std::string model_key(const ModelName& model) { return kModels + model.text; }
std::string plan_key(const PlanId& plan) { return kPlans + plan.text; }
std::string successor_key(const ModelName& model) { return kSuccessors + model.text; }
std::string drain_key(const WorkerId& worker) { return kDrains + worker.text; }
std::string worker_key(const WorkerId& worker) { return kWorkers + worker.text; }
std::string condition_key(const WorkerId& worker) { return kConditions + worker.text; }
std::string profile_key(const WorkerId& worker) { return kProfiles + worker.text; }
std::string samples_key(const WorkerId& worker) { return kSamples + worker.text; }
std::string job_key(const JobId& job) { return kJobs + job.text; }
std::string unannounced_key(const JobId& job) { return kUnannounced + job.text; }
std::string totals_key(const ModelName& model) { return kTotals + model.text; }
std::string reputation_key(const WorkerId& worker) { return kReputations + worker.text; }
std::string unconfirmed_key(const JobId& job, const PartitionName& partition) {
  return kUnconfirmed + job.text + "/" + partition.text;
}
std::string last_answer_key(const ModelName& model, const std::string& source) {
  return kLastAnswers + model.text + "/" + source;
}

// A job's name holds no '/', so one job's prefix is never the beginning of another's.
std::string feature_maps_of(const JobId& job) { return kFeatureMaps + job.text + "/"; }
std::string feature_map_refs_of(const JobId& job) { return kFeatureMapRefs + job.text + "/"; }
std::string feature_map_key(const JobId& job, const std::string& tensor) {
  return feature_maps_of(job) + tensor;
}
std::string feature_map_ref_key(const JobId& job, const std::string& tensor) {
  return feature_map_refs_of(job) + tensor;
}

std::string file_key(const Digest& file) { return kFiles + file.hex(); }
std::string file_parts_of(const Digest& file) { return kFileParts + file.hex() + "/"; }
std::string file_part_key(const Digest& file, std::uint64_t offset) {
  return fmt::format("{}{:016x}", file_parts_of(file), offset);
}

std::string outbox_key(std::int64_t number) { return fmt::format("{}{:016}", kOutbox, number); }

std::string camera_event_key(std::uint64_t sequence) {
  return fmt::format("{}{:016x}", kCameraEvents, sequence);
}
std::string event_picture_key(std::uint64_t sequence) {
  return fmt::format("{}{:016x}", kEventPictures, sequence);
}

control::Placement placement_of(std::string_view key) {
  using control::Placement;
  if (key.starts_with(kFileParts) || key.starts_with(kEventPictures)) return Placement::copied;
  if (key.starts_with(kUnconfirmed) || key == kClaims) return Placement::local;
  if (!key.starts_with(kFeatureMaps) && !key.starts_with(kFeatureMapRefs)) return Placement::ledger;
  const std::string_view tensor = key.substr(key.find('/', 2) + 1);
  if (tensor != partition::kImageTensor) return Placement::local;
  return key.starts_with(kFeatureMaps) ? Placement::copied : Placement::ledger;
}

std::optional<FilePart> parse_file_part_key(std::string_view key) {
  if (key.size() != 2 + 32 + 1 + 16 || !key.starts_with(kFileParts)) return std::nullopt;
  const auto file = Digest::from_hex(key.substr(2, 32));
  FilePart part;
  const char* end = key.data() + key.size();
  if (!file || std::from_chars(end - 16, end, part.offset, 16).ptr != end) return std::nullopt;
  part.file = *file;
  return part;
}

}  // namespace hyps::hub
