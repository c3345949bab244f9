#include "services/gateway/cameras/assignment.hpp"

#include <algorithm>

#include "common/base/digest.hpp"

namespace hyps::gateway {
namespace {

// A move reconnects the camera, so the loads must differ by clearly more than its cost.
constexpr double kMoveThreshold = 1.5;

class Assigner {
 public:
  Assigner(const std::map<std::string, Camera>& cameras, Gateways gateways, Costs costs)
      : cameras_(cameras), gateways_(std::move(gateways)), costs_(std::move(costs)) {
    // Earlier releases count cameras, and all gateways must agree.
    is_measured_ = std::ranges::all_of(gateways_, [](auto& one) { return !!one.second.cameras; });
    std::erase_if(costs_, [&](const auto& one) {
      return !is_measured_ || one.second <= 0 || !cameras.contains(one.first);
    });
    for (const auto& [id, gateway] : gateways_) {
      if (!is_measured_ || !gateway.has_ffmpeg || !gateway.cameras) continue;
      for (const std::string& name : *gateway.cameras) {
        if (cameras.contains(name)) readers_[name].push_back(id);
      }
    }
    double total = 0;
    for (const auto& [name, cost] : costs_) total += cost;
    mean_cost_ = costs_.empty() ? 1 : total / static_cast<double>(costs_.size());
    for (const auto& [id, gateway] : gateways_) {
      all_.push_back(id);
      load_[id] = is_measured_ && gateway.is_on_hub ? mean_cost_ : 0;
    }
  }

  std::map<std::string, std::string> run() {
    for (const auto& [name, camera] : cameras_) {
      if (gateways_.contains(camera.gateway)) place(name, camera.gateway);
    }
    for (const auto& [name, readers] : readers_) {
      if (readers.size() == 1) place(name, readers.front());
    }
    for (const auto& [name, readers] : readers_) place(name, best_of(readers, name));
    for (const auto& [name, camera] : cameras_) place(name, best_of(all_, name));
    while (is_measured_ && move_one()) {
    }
    return owners_;
  }

 private:
  [[nodiscard]] double cost_of(const std::string& name) const {
    return costs_.contains(name) ? costs_.at(name) : mean_cost_;
  }

  // Rendezvous hashing breaks ties, so that few cameras move when a gateway comes or goes.
  [[nodiscard]] std::string best_of(const std::vector<std::string>& ids,
                                    const std::string& name) const {
    return std::ranges::min(ids, {}, [&](const std::string& id) {
      const Gateway& gateway = gateways_.at(id);
      return std::tuple(!gateway.has_ffmpeg, load_.at(id), is_measured_ && gateway.is_on_hub,
                        digest_of(name + "/" + id));
    });
  }

  void place(const std::string& name, const std::string& id) {
    if (owners_.emplace(name, id).second) load_[id] += cost_of(name);
  }

  // Each move lowers the sum of the squared loads, so the moves end.
  bool move_one() {
    for (auto& [name, owner] : owners_) {
      if (cameras_.at(name).gateway == owner) continue;
      const std::string best = best_of(all_, name);
      if (load_[owner] - load_[best] <= kMoveThreshold * cost_of(name)) continue;
      load_[std::exchange(owner, best)] -= cost_of(name);
      load_[best] += cost_of(name);
      return true;
    }
    return false;
  }

  const std::map<std::string, Camera>& cameras_;
  const Gateways gateways_;
  Costs costs_;
  bool is_measured_ = false;
  std::vector<std::string> all_;
  std::map<std::string, std::vector<std::string>> readers_;  // By camera.
  double mean_cost_ = 1;
  std::map<std::string, double> load_;
  std::map<std::string, std::string> owners_;
};

}  // namespace

std::map<std::string, std::string> assign(const std::map<std::string, Camera>& cameras,
                                          const Gateways& gateways, const Costs& costs) {
  if (gateways.empty()) return {};
  return Assigner(cameras, gateways, costs).run();
}

}  // namespace hyps::gateway
