#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "common/base/units.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/soonest.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

using partition::Partition;

constexpr int kMostImprovements = 64;
constexpr std::size_t kNowhere = static_cast<std::size_t>(-1);

class Placer {
 public:
  Placer(const partition::Plan& plan, const std::vector<Device>& devices,
         const std::map<WorkerId, std::int64_t>& held)
      : parts_(plan.partitions),
        for_throughput_(plan.objective == partition::Objective::throughput),
        devices_(devices),
        device_of_(parts_.size(), kNowhere) {
    // Whatever order they were given in, the answer is the same.
    std::sort(devices_.begin(), devices_.end(),
              [](const Device& a, const Device& b) { return a.id < b.id; });
    const auto speeds = speeds_of(devices_);
    for (const auto& device : devices_) {
      const auto found = held.find(device.id);
      used_.push_back(found == held.end() ? 0 : found->second);
      const bool serves_hub = for_throughput_ && is_beside_hub(device, devices_);
      work_s_.push_back(serves_hub ? hub_cpu_s(plan, partition::is_fusable(plan), device) : 0);
      speed_.push_back(speeds.at(device.id));
    }
    movable_.assign(parts_.size(), true);
  }

  // Those that name their worker, then those that have one.
  void keep(const std::map<PartitionName, WorkerId>& previous) {
    for (std::size_t p = 0; p < parts_.size(); ++p) {
      const auto before = previous.find(parts_[p].name);
      if (put_on(parts_[p].worker, p) || before == previous.end()) continue;
      put_on(before->second, p);
    }
  }

  // Which comes first among those of the safe zone, and among the others.
  enum class Order { by_memory, by_work };
  void place_rest(Order first) {
    std::vector<std::size_t> order;
    for (std::size_t p = 0; p < parts_.size(); ++p) {
      if (device_of_[p] == kNowhere) order.push_back(p);
    }
    std::stable_sort(order.begin(), order.end(), [&](std::size_t a, std::size_t b) {
      const auto key = [&](std::size_t p) {
        const double size = first == Order::by_work ? (devices_.empty() ? 0 : seconds(0, p))
                                                    : static_cast<double>(parts_[p].memory_bytes());
        // Tiles that reuse overlaps are dealt out in the order in which they run.
        const auto& overlaps = parts_[p].overlaps;
        return std::tuple(!parts_[p].safe_zone, !overlaps, overlaps ? overlaps->order : -size);
      };
      return key(a) < key(b);
    });
    for (const std::size_t p : order) {
      if (const auto device = best_device(p)) put(p, *device);
      if (runs_beside_siblings(p)) movable_[p] = false;
    }
  }

  void improve() {
    for (int i = 0; i < kMostImprovements; ++i) {
      if (devices_.empty() || !improve_once()) return;
    }
  }

  // What makes it worse than another placement: devices that take turns, then the busiest's work.
  [[nodiscard]] std::pair<std::size_t, double> badness() const {
    std::size_t turns = 0;
    double busiest_s = 0;
    for (std::size_t d = 0; d < devices_.size(); ++d) {
      turns += room(d) < 0 ? 1 : 0;
      busiest_s = std::max(busiest_s, work_s_[d]);
    }
    return {turns, busiest_s};
  }

  [[nodiscard]] Placement result() const {
    Placement placement;
    for (std::size_t p = 0; p < parts_.size(); ++p) {
      if (device_of_[p] == kNowhere) {
        placement.unplaced.push_back({parts_[p].name, reason(parts_[p])});
      } else {
        placement.worker_of[parts_[p].name] = devices_[device_of_[p]].id;
      }
    }
    return placement;
  }

 private:
  // Where it stays; false: that worker is not there, or may not have it.
  bool put_on(const WorkerId& worker, std::size_t p) {
    for (std::size_t d = 0; d < devices_.size(); ++d) {
      if (devices_[d].id != worker || !may_hold(d, p)) continue;
      put(p, d);
      movable_[p] = false;
      return true;
    }
    return false;
  }

  [[nodiscard]] bool may_hold(std::size_t d, std::size_t p) const {
    return is_eligible(parts_[p], devices_[d]);
  }
  [[nodiscard]] std::int64_t room(std::size_t d) const {
    return devices_[d].memory_bytes - used_[d];
  }
  [[nodiscard]] double seconds(std::size_t d, std::size_t p) const {
    if (for_throughput_) return busy_s(parts_[p], devices_[d], speed_[d], Link{});
    if (!parts_[p].overlaps) return compute_s(parts_[p], devices_[d], speed_[d]);
    return compute_s(partition::as_task(parts_[p], /*reuses=*/true), devices_[d], speed_[d]);
  }
  // Then what its device does for other partitions of one image is done before or after, and the
  // largest sibling goes to the fastest device.
  [[nodiscard]] bool runs_beside_siblings(std::size_t p) const {
    return !for_throughput_ && partition::is_sibling(parts_[p].kind);
  }
  // Slices of the layer of p on d, p itself not counted.
  [[nodiscard]] int siblings(std::size_t d, std::size_t p) const {
    if (!partition::is_sibling(parts_[p].kind)) return 0;
    int count = 0;
    for (std::size_t q = first_sibling(p); q < parts_.size(); ++q) {
      if (parts_[q].kind != parts_[p].kind || !(parts_[q].nodes == parts_[p].nodes)) {
        break;
      }
      if (q != p && device_of_[q] == d) ++count;
    }
    return count;
  }
  [[nodiscard]] std::size_t first_sibling(std::size_t p) const {
    const auto index = static_cast<std::size_t>(std::max(0, parts_[p].slice_index));
    return p >= index ? p - index : 0;
  }

  // What p adds to what d holds: another tile of its group has its weights there already.
  [[nodiscard]] std::int64_t more(std::size_t d, std::size_t p) const {
    const bool has_weights = parts_[p].kind == partition::Kind::tile && siblings(d, p) > 0;
    return parts_[p].memory_bytes() - (has_weights ? parts_[p].cost.weight_bytes : 0);
  }

  void put(std::size_t p, std::size_t d) {
    device_of_[p] = d;
    used_[d] += more(d, p);
    work_s_[d] += seconds(d, p);
  }
  void take(std::size_t p) {
    const std::size_t d = device_of_[p];
    used_[d] -= more(d, p);
    work_s_[d] -= seconds(d, p);
    device_of_[p] = kNowhere;
  }

  // For one image whoever makes what the answer is made of makes it at once.
  [[nodiscard]] bool follows_inputs(std::size_t p) const {
    return !for_throughput_ && parts_[p].kind == partition::Kind::report;
  }
  // That p and the tiles on d, of the answer all on d, take or make of each other's: it stays
  // there.
  [[nodiscard]] double common_bytes(std::size_t d, std::size_t p) const {
    if (parts_[p].kind != partition::Kind::tile && !follows_inputs(p)) return 0;
    std::int64_t bytes = 0;
    const auto add = [&](const Partition& maker, const Partition& taker) {
      for (const auto& made : maker.outputs) {
        for (const auto& taken : taker.inputs) bytes += taken.name == made.name ? made.bytes() : 0;
      }
    };
    for (std::size_t q = 0; q < parts_.size(); ++q) {
      const bool counts = parts_[q].kind == partition::Kind::tile || follows_inputs(p);
      if (device_of_[q] != d || !counts) continue;
      add(parts_[q], parts_[p]);
      add(parts_[p], parts_[q]);
    }
    return static_cast<double>(bytes);
  }

  [[nodiscard]] std::optional<std::size_t> best_device(std::size_t p) const {
    using Rank = std::tuple<bool, int, double, double, double>;
    std::optional<std::size_t> best;
    Rank best_rank;
    for (std::size_t d = 0; d < devices_.size(); ++d) {
      if (!may_hold(d, p)) continue;
      const std::int64_t left = room(d) - more(d, p);
      const double lack = -static_cast<double>(left);
      // A device gets several tiles with overlaps, so they are balanced by work and not by number.
      const bool queues = parts_[p].overlaps.has_value();
      const bool is_alone = (runs_beside_siblings(p) && !queues) || follows_inputs(p);
      const double work = (is_alone ? 0 : work_s_[d]) + seconds(d, p);
      const bool turns = left < 0;
      const Rank rank{turns, queues ? 0 : siblings(d, p), turns ? lack : work,
                      turns ? work : -common_bytes(d, p), lack};
      if (best && rank >= best_rank) continue;
      best = d;
      best_rank = rank;
    }
    return best;
  }

  // Whether p may go to d without taking turns there or joining a sibling.
  [[nodiscard]] bool is_free_for(std::size_t d, std::size_t p) const {
    return may_hold(d, p) && room(d) >= more(d, p) &&
           (siblings(d, p) == 0 || siblings(d, p) < siblings(device_of_[p], p));
  }

  // Moves one partition away from the busiest device, or swaps it for a smaller one, where that
  // lowers the larger work of the two devices most.
  bool improve_once() {
    const auto busiest = static_cast<std::size_t>(std::max_element(work_s_.begin(), work_s_.end()) -
                                                  work_s_.begin());
    double best = work_s_[busiest] * tuning::kWorthMoving;
    std::size_t moved = kNowhere;
    std::size_t target = kNowhere;
    std::size_t swapped = kNowhere;
    for (std::size_t p = 0; p < parts_.size(); ++p) {
      if (device_of_[p] != busiest || !movable_[p] || parts_[p].cost.flops == 0) continue;
      for (std::size_t d = 0; d < devices_.size(); ++d) {
        if (d == busiest) continue;
        const double work =
            std::max(work_s_[busiest] - seconds(busiest, p), work_s_[d] + seconds(d, p));
        if (work < best && is_free_for(d, p)) {
          best = work;
          moved = p;
          target = d;
          swapped = kNowhere;
        }
      }
      for (std::size_t q = 0; q < parts_.size(); ++q) {
        const double work = work_after_swap(p, q);
        if (work >= best || !may_swap(p, q)) continue;
        best = work;
        moved = p;
        target = device_of_[q];
        swapped = q;
      }
    }
    if (moved == kNowhere) return false;
    take(moved);
    if (swapped != kNowhere) {
      take(swapped);
      put(swapped, busiest);
    }
    put(moved, target);
    return true;
  }

  [[nodiscard]] double work_after_swap(std::size_t p, std::size_t q) const {
    const std::size_t a = device_of_[p];
    const std::size_t b = device_of_[q];
    if (b == kNowhere || a == b) return work_s_[a];
    return std::max(work_s_[a] - seconds(a, p) + seconds(a, q),
                    work_s_[b] - seconds(b, q) + seconds(b, p));
  }
  [[nodiscard]] bool may_swap(std::size_t p, std::size_t q) const {
    const std::size_t a = device_of_[p];
    const std::size_t b = device_of_[q];
    if (b == kNowhere || a == b || !movable_[q] || !may_hold(b, p) || !may_hold(a, q)) return false;
    const std::int64_t more = parts_[q].memory_bytes() - parts_[p].memory_bytes();
    return room(a) >= more && room(b) >= -more && siblings(b, p) == 0 && siblings(a, q) == 0;
  }

  [[nodiscard]] std::string reason(const Partition& part) const {
    const char* where = part.safe_zone ? " in the safe zone" : "";
    const std::string need = fmt::format("needs {}{}", format_bytes(part.memory_bytes()), where);
    std::int64_t largest = -1;
    for (const auto& device : devices_) {
      if (is_allowed(part, device)) largest = std::max(largest, device.memory_bytes);
    }
    if (largest < 0) return need + "; there is no worker" + where;
    return fmt::format("{}; the largest worker there has {}", need, format_bytes(largest));
  }

  const std::vector<Partition>& parts_;
  const bool for_throughput_;
  std::vector<Device> devices_;
  std::vector<std::size_t> device_of_;
  std::vector<bool> movable_;
  std::vector<std::int64_t> used_;
  std::vector<double> work_s_;
  std::vector<double> speed_;
};

// `placement`, or another one that answers an image clearly sooner.
Placement sooner(const partition::Plan& plan, const std::vector<Device>& devices,
                 const std::map<PartitionName, WorkerId>& kept,
                 const std::map<WorkerId, std::int64_t>& held, Placement placement) {
  if (kept.size() == plan.partitions.size() || !placement.unplaced.empty()) return placement;
  auto other = soonest(plan, devices, kept, held);
  if (!other) return placement;
  const double now_s = predict_latency_s(plan, placement, devices, {});
  const bool is_sooner =
      predict_latency_s(plan, *other, devices, {}) < now_s * tuning::kWorthGathering;
  return is_sooner ? std::move(*other) : std::move(placement);
}

// Moves an uncut plan onto one worker, where it runs as one task and checkpoints no feature map,
// unless that is clearly slower. A network that is `kept` stays where its weights are.
// `soonest` charges for those checkpoints, so even its fused placement may be on the wrong worker.
Placement fused_if_possible(const partition::Plan& plan, const std::vector<Device>& devices,
                            const std::map<PartitionName, WorkerId>& kept,
                            const std::map<WorkerId, std::int64_t>& held, Placement placement) {
  if (!partition::is_fusable(plan) || !placement.unplaced.empty()) return placement;
  const bool was_fused = is_fused(plan, placement);
  if (was_fused && plan.objective != partition::Objective::latency) return placement;
  const double limit_s = predict_latency_s(plan, placement, devices, {}) *
                         (was_fused ? tuning::kWorthGathering : tuning::kWorthFusing);
  const Partition fused = partition::fuse(plan);
  const Holdings others(held);
  const auto network = kept.find(plan.partitions[1].name);
  std::tuple best(limit_s, std::int64_t{0}, WorkerId());
  for (const Device& device : devices) {
    const auto is_pinned_elsewhere = [&](const Partition& part) {
      return !part.worker.empty() && placement.worker_of.at(part.name) != device.id;
    };
    const bool may_hold = is_eligible(fused, device) &&
                          fused.memory_bytes() <= others.room(device) &&
                          (network == kept.end() || network->second == device.id) &&
                          std::ranges::none_of(plan.partitions, is_pinned_elsewhere);
    if (!may_hold) continue;
    Placement together;
    for (const Partition& part : plan.partitions) together.worker_of[part.name] = device.id;
    const std::tuple rank(predict_latency_s(plan, together, devices, {}), -others.room(device),
                          device.id);
    if (rank >= best) continue;
    best = rank;
    placement = std::move(together);
  }
  return placement;
}

}  // namespace

Placement place(const partition::Plan& plan, const std::vector<Device>& devices,
                const std::map<PartitionName, WorkerId>& previous,
                const std::map<WorkerId, std::int64_t>& held) {
  const auto placed = [&](Placer::Order first) {
    Placer placer(plan, devices, held);
    placer.keep(previous);
    placer.place_rest(first);
    placer.improve();
    return placer;
  };
  Placer by_memory = placed(Placer::Order::by_memory);
  Placer keeper(plan, devices, held);
  keeper.keep(previous);
  const auto kept = keeper.result().worker_of;
  Placement placement = by_memory.result();
  if (plan.objective != partition::Objective::throughput) {
    placement = sooner(plan, devices, kept, held, std::move(placement));
  } else if (Placer by_work = placed(Placer::Order::by_work);
             by_work.badness() < by_memory.badness()) {
    placement = by_work.result();
  }
  if (plan.objective == partition::Objective::memory) return placement;
  return fused_if_possible(plan, devices, kept, held, std::move(placement));
}

}  // namespace hyps::planning
