#include "common/plan/planning/holdings.hpp"

namespace hyps::planning {

std::int64_t Holdings::bytes(const WorkerId& worker) const {
  const auto found = bytes_.find(worker);
  return found == bytes_.end() ? 0 : found->second;
}

std::int64_t Holdings::more(const partition::Partition& part, const WorkerId& worker) const {
  const bool has_weights =
      part.kind == partition::Kind::tile && tiles_.contains({worker, part.nodes.begin});
  return part.memory_bytes() - (has_weights ? part.cost.weight_bytes : 0);
}

void Holdings::add(const partition::Partition& part, const WorkerId& worker) {
  bytes_[worker] += more(part, worker);
  if (part.kind == partition::Kind::tile) tiles_.emplace(worker, part.nodes.begin);
}

void Holdings::remove(const partition::Partition& part, const WorkerId& worker) {
  if (part.kind == partition::Kind::tile) tiles_.erase(tiles_.find({worker, part.nodes.begin}));
  bytes_[worker] -= more(part, worker);
}

}  // namespace hyps::planning
