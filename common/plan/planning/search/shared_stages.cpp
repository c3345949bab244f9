#include "common/plan/planning/search/shared_stages.hpp"

#include <algorithm>
#include <cmath>

#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/stream_model.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/planning/wire.hpp"

namespace hyps::planning {
namespace {

class SharedStages {
 public:
  explicit SharedStages(const Order& order)
      : layers_(partition::layers_of(order.graph)),
        reach_(partition::reach_of(order.graph, layers_,
                                   {partition::Threshold::Unit::bytes, order.budget})),
        runs_(order.wishes.replication.runs()) {
    for (const Device& device : order.devices) {
      if (device.quarantined || device.memory_bytes < order.budget) continue;
      ++devices_;
      if (device.safe_zone) ++safe_devices_;
      if (is_beside_hub(device, order.devices)) hub_shares_ = {0, 0.25, 0.5, 0.75, 1};
    }
    const Device& any = order.devices.front();
    boundaries_.resize(layers_.size() + 1);
    const std::vector<double> work = work_before_nodes(order.graph);
    for (std::size_t i = 0; i < layers_.size(); ++i) {
      boundaries_[i + 1].work_before =
          decoding_flops(any) + work[static_cast<std::size_t>(layers_[i].nodes.end)];
    }
    for (const auto& point : partition::split_points(order.graph, layers_, {})) {
      Boundary& cut = boundaries_[point.after_layer + 1];
      for (const cnn::Value& map : point.tensors) cut.bytes += stored_bytes_of(map, any);
      cut.transfer_work = tuning::kFlopsPerMovedByte * static_cast<double>(point.bytes);
    }
  }

  [[nodiscard]] std::set<std::vector<std::string>> all_cuts() const {
    constexpr int kSteps = 48;  // They end at a quarter of the ideal rate.
    std::set<std::vector<std::string>> all;
    const double ideal = runs_ * boundaries_.back().work_before / std::max(devices_, 1);
    for (const double hub_share : hub_shares_) {
      for (int step = 1; step <= kSteps; ++step)
        all.insert(cuts_within(ideal * std::pow(tuning::kIntervalStep, step), hub_share));
    }
    all.erase(std::vector<std::string>());
    return all;
  }

 private:
  struct Boundary {  // Work is in flops.
    double work_before = 0;
    double transfer_work = 0;
    double bytes = 0;
  };
  struct Prefix {
    double bytes = HUGE_VAL;
    std::size_t last_begin = 0;
    std::size_t devices_before = 0;
  };

  [[nodiscard]] double devices_for(std::size_t begin, std::size_t end, double limit,
                                   double hub_share) const {
    const Boundary& from = boundaries_[begin];
    const Boundary& to = boundaries_[end];
    const double work = to.work_before - from.work_before + from.transfer_work + to.transfer_work;
    return std::max(runs_,
                    std::ceil(runs_ * work / limit + (end == layers_.size() ? hub_share : 0)));
  }

  // The cheapest cuts with which no device has more work per image than `limit`.
  [[nodiscard]] std::vector<std::string> cuts_within(double limit, double hub_share) const {
    const std::size_t size = layers_.size();
    const auto devices = static_cast<std::size_t>(devices_);
    // best[end][used] has the layers before `end` on at most `used` devices.
    std::vector best(size + 1, std::vector<Prefix>(devices + 1));
    std::ranges::fill(best[0], Prefix{0});
    for (std::size_t begin = 0; begin < size; ++begin) {
      for (std::size_t end = begin + 1; end <= reach_[begin]; ++end) {
        const double needed = devices_for(begin, end, limit, hub_share);
        if (needed > (begin == 0 || end == size ? safe_devices_ : devices_)) continue;
        const auto more = static_cast<std::size_t>(needed);
        for (std::size_t used = 0; used + more <= devices; ++used) {
          const double bytes = best[begin][used].bytes + boundaries_[end].bytes;
          if (bytes < best[end][used + more].bytes) best[end][used + more] = {bytes, begin, used};
        }
      }
    }
    std::vector<std::string> cuts;
    for (Prefix at = best[size][devices]; at.last_begin > 0;
         at = best[at.last_begin][at.devices_before])
      cuts.push_back(layers_[at.last_begin - 1].name);
    return cuts;
  }

  std::vector<partition::Layer> layers_;
  std::vector<std::size_t> reach_;
  double runs_;
  std::vector<Boundary> boundaries_;  // There is one before each layer, and one at the end.
  // How much of a device the last stage leaves to the hub. The right share depends on the cuts.
  std::vector<double> hub_shares_{0};
  int devices_ = 0;
  int safe_devices_ = 0;
};

}  // namespace

std::set<std::vector<std::string>> shared_stage_cuts(const Order& order) {
  return SharedStages(order).all_cuts();
}

}  // namespace hyps::planning
