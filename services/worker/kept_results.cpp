#include "services/worker/kept_results.hpp"

#include <algorithm>

#include "common/cluster/messaging/parcel.hpp"

namespace hyps::worker {

namespace {

constexpr Milliseconds kLongest{5000};

std::size_t bytes_of(const std::map<std::string, Input>& results) {
  std::size_t bytes = 0;
  for (const auto& [tensor, result] : results) bytes += result.data.size();
  return bytes;
}

}  // namespace

void KeptResults::keep(const protocol::TaskKey& key, const std::vector<Output>& outputs,
                       Milliseconds now) {
  drop(key);
  Kept kept{key, {}, now};
  for (const Output& output : outputs) {
    // Small ones travel with their order; of small jobs there are thousands.
    if (output.data.size() <= bus::kSmallTensorBytes) continue;
    kept.results.emplace(output.ref.tensor, Input{output.data, output.ref.digest});
  }
  if (!kept.results.empty()) kept_.push_back(std::move(kept));
}

void KeptResults::drop(const protocol::TaskKey& key) {
  std::erase_if(kept_, [&](const Kept& kept) { return kept.key == key; });
}

void KeptResults::give(const protocol::TaskKey& key, Task& task) const {
  for (const Kept& kept : kept_) {
    if (kept.key.job != key.job || kept.key.plan != key.plan) continue;
    for (const auto& [tensor, result] : kept.results) {
      const protocol::TensorRef* ref = task.wants(tensor);
      if (ref != nullptr && task.shared.contains(tensor) && result.is(*ref)) {
        task.inputs.try_emplace(tensor, result);
      }
    }
  }
}

void KeptResults::trim(std::size_t most, Milliseconds now) {
  std::size_t held = bytes();
  const auto goes = [&](const Kept& kept) {
    if (held <= most && now - kept.since < kLongest) return false;
    held -= bytes_of(kept.results);
    return true;
  };
  kept_.erase(kept_.begin(), std::find_if_not(kept_.begin(), kept_.end(), goes));
}

std::size_t KeptResults::bytes() const {
  std::size_t bytes = 0;
  for (const Kept& kept : kept_) bytes += bytes_of(kept.results);
  return bytes;
}

}  // namespace hyps::worker
