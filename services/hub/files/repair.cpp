#include "services/hub/files/repair.hpp"

#include "common/cluster/protocol/large_models.hpp"

namespace hyps::hub {
namespace {

constexpr Milliseconds kRepairPeriod{2000};
// A worker's copy may be damaged too, and each attempt writes all of it.
constexpr Milliseconds kMaxRepairPause = std::chrono::hours(24);

// Digests are not cryptographic, so a worker outside the safe zone could forge weights.
bool is_trusted_source(const State& s, const Worker& worker) {
  return worker.online && worker.info.safe_zone && !s.workers.is_quarantined(worker.info.id) &&
         worker.info.can(protocol::capability::kReturnsFiles);
}

std::vector<protocol::FileRef> missing_model_files(const State& s) {
  std::vector<protocol::FileRef> missing;
  for (const auto& [name, model] : s.models) {
    for (const protocol::FileRef& file : model.files) {
      if (!s.files.is_whole(file)) missing.push_back(file);
    }
  }
  return missing;
}

}  // namespace

bool FileRepair::ask_for(State& s, const Digest& file) {
  for (const auto& [id, worker] : s.workers) {
    Attempt& attempt = attempts_[{file, id}];
    if (!is_trusted_source(s, worker) || s.now.steady < attempt.due) continue;
    attempt.pause = std::clamp(2 * attempt.pause, 10 * kRepairPeriod, kMaxRepairPause);
    attempt.due = s.now.steady + attempt.pause;
    s.io.send_worker(id,
                     protocol::PartGet{file, s.files.contains(file) ? s.files.at(file).hashed : 0});
    return true;
  }
  return false;
}

void FileRepair::tick(State& s) {
  if (s.now.steady - std::max(checked_at_, s.files.last_upload()) < kRepairPeriod) return;
  checked_at_ = s.now.steady;
  const auto missing = missing_model_files(s);
  if (missing.empty()) attempts_.clear();
  for (const protocol::FileRef& file : missing) {
    if (ask_for(s, file.digest)) return;
  }
}

bool may_repair(const State& s, const WorkerId& id, const protocol::PartPut& part) {
  const auto is_wanted = [&](const protocol::FileRef& file) {
    return file.digest == part.file && file.bytes == part.bytes;
  };
  return s.workers.contains(id) && is_trusted_source(s, s.workers.at(id)) &&
         std::ranges::any_of(missing_model_files(s), is_wanted);
}

}  // namespace hyps::hub
