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
    std::erase_if(costs_,
                  [&](const auto& one) { return one.second <= 0 || !cameras.contains(one.first); });
    for (const auto& [id, gateway] : gateways_) {
      if (!gateway.has_ffmpeg) continue;
      for (const std::string& name : gateway.cameras) {
        if (!cameras.contains(name)) continue;
        if (gateway.memory.refused.contains(name)) {
          refusers_.emplace(name, id);
        } else {
          readers_[name].push_back(id);
        }
      }
      for (const auto& [name, mb] : gateway.memory.needs_mb) {
        needs_mb_[name] = std::max(needs_mb_[name], mb);
      }
      spare_mb_[id] = gateway.memory.limit_mb;
    }
    double total = 0;
    for (const auto& [name, cost] : costs_) total += cost;
    mean_cost_ = costs_.empty() ? 1 : total / static_cast<double>(costs_.size());
    for (const auto& [id, gateway] : gateways_) {
      all_.push_back(id);
      load_[id] = gateway.is_on_hub ? mean_cost_ : 0;
    }
  }

  std::map<std::string, std::string> run() {
    std::map<std::string, std::string> reporters;  // For each camera that fits no gateway.
    for (const auto& [name, camera] : cameras_) {
      if (!gateways_.contains(camera.gateway)) continue;
      if (refusers_.contains(name)) {
        reporters[name] = camera.gateway;
        readers_.erase(name);
      } else {
        place(name, camera.gateway);
      }
    }
    for (const auto& [name, readers] : readers_) {
      if (readers.size() == 1) place(name, readers.front());
    }
    for (const auto& [name, readers] : readers_) place(name, best_of(readers, name));
    for (const auto& [name, camera] : cameras_) {
      if (owners_.contains(name) || reporters.contains(name)) continue;
      if (const auto ids = with_room_for(name); !ids.empty()) {
        place(name, best_of(ids, name));
      } else {
        reporters[name] = refusers_.contains(name) ? refusers_[name] : best_of(all_, name);
      }
    }
    while (move_one()) {
    }
    owners_.merge(reporters);
    return owners_;
  }

 private:
  [[nodiscard]] double cost_of(const std::string& name) const {
    return costs_.contains(name) ? costs_.at(name) : mean_cost_;
  }

  [[nodiscard]] std::int64_t need_of(const std::string& name) const {
    return needs_mb_.contains(name) ? needs_mb_.at(name) : kMinCameraMb;
  }

  [[nodiscard]] std::vector<std::string> with_room_for(const std::string& name) const {
    std::vector<std::string> ids;
    for (const auto& [id, mb] : spare_mb_) {
      if (gateways_.at(id).has_ffmpeg && need_of(name) <= mb) ids.push_back(id);
    }
    return ids;
  }

  // Rendezvous hashing breaks ties, so that few cameras move when a gateway comes or goes.
  [[nodiscard]] std::string best_of(const std::vector<std::string>& ids,
                                    const std::string& name) const {
    return std::ranges::min(ids, {}, [&](const std::string& id) {
      const Gateway& gateway = gateways_.at(id);
      return std::tuple(!gateway.has_ffmpeg, load_.at(id), gateway.is_on_hub,
                        digest_of(name + "/" + id));
    });
  }

  void place(const std::string& name, const std::string& id) {
    if (!owners_.emplace(name, id).second) return;
    load_[id] += cost_of(name);
    spare_mb_[id] -= need_of(name);
  }

  // Each move lowers the sum of the squared loads, so the moves end.
  bool move_one() {
    for (auto& [name, owner] : owners_) {
      if (cameras_.at(name).gateway == owner) continue;
      const auto ids = with_room_for(name);
      if (ids.empty()) continue;
      const std::string best = best_of(ids, name);
      if (load_[owner] - load_[best] <= kMoveThreshold * cost_of(name)) continue;
      spare_mb_[owner] += need_of(name);
      spare_mb_[best] -= need_of(name);
      load_[std::exchange(owner, best)] -= cost_of(name);
      load_[best] += cost_of(name);
      return true;
    }
    return false;
  }

  const std::map<std::string, Camera>& cameras_;
  const Gateways gateways_;
  Costs costs_;
  std::vector<std::string> all_;
  std::map<std::string, std::vector<std::string>> readers_;  // By camera.
  std::map<std::string, std::string> refusers_;              // By camera.
  std::map<std::string, std::int64_t> needs_mb_;             // By camera.
  std::map<std::string, std::int64_t> spare_mb_;             // By gateway.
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
