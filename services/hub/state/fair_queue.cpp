#include "services/hub/state/fair_queue.hpp"

#include <algorithm>

namespace hyps::hub {

void FairQueue::add(const Sender& sender, std::uint64_t place) {
  Source& queued = sources_[sender];
  if (queued.places.empty()) move_to_end(queued);
  queued.places.insert(place);
}

void FairQueue::remove(const Sender& sender, std::uint64_t place) {
  const auto queued = sources_.find(sender);
  if (queued == sources_.end()) return;
  queued->second.places.erase(place);
  if (!queued->second.places.empty()) return;
  rotation_.erase(queued->second.turn);
  sources_.erase(queued);
}

std::int64_t FairQueue::size_of(const std::string& source) const {
  std::int64_t size = 0;
  for (auto at = sources_.lower_bound({source, 0});
       at != sources_.end() && at->first.first == source; ++at)
    size += std::ssize(at->second.places);
  return size;
}

std::int64_t FairQueue::size_of(const Sender& sender) const {
  const auto queued = sources_.find(sender);
  return queued == sources_.end() ? 0 : std::ssize(queued->second.places);
}

std::optional<std::uint64_t> FairQueue::next(const std::function<bool(std::uint64_t)>& can_start) {
  for (const auto& [turn, source] : rotation_) {
    const auto place = std::find_if(source->places.begin(), source->places.end(), can_start);
    if (place == source->places.end()) continue;
    move_to_end(*source);
    return *place;
  }
  return std::nullopt;
}

void FairQueue::move_to_end(Source& source) {
  rotation_.erase(source.turn);
  source.turn = ++last_turn_;
  rotation_[source.turn] = &source;
}

}  // namespace hyps::hub
