// DeviceChanges: decides when one model's devices have changed enough, and for long enough, to plan
// it again (README.md, "Replanning").
#pragma once

#include <optional>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/protocol/manager.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::manager {

class DeviceChanges {
 public:
  using Devices = std::vector<planning::Device>;

  explicit DeviceChanges(Milliseconds calm) : calm_(calm), pause_(calm) {}

  // Notes when a device of the cluster last came, went or changed its speed.
  void watch(const Devices& cluster, Milliseconds now);
  // A plan from before this manager started is taken to be made for the workers that it uses.
  [[nodiscard]] bool call_for_new_plan(const Devices& devices,
                                       const std::vector<protocol::Route>& routes,
                                       Milliseconds now);
  void note_first_plan(const Devices& devices, Milliseconds now);
  // An evaluation may fetch the whole model, so each one doubles the pause before the next.
  void note_evaluation(const Devices& devices, Milliseconds now);
  [[nodiscard]] Milliseconds end_of_pause() const { return planned_at_ + pause_; }

 private:
  const Milliseconds calm_;
  Devices cluster_;
  Milliseconds cluster_changed_at_{0};
  std::optional<Devices> planned_for_;
  Milliseconds planned_at_{0};
  Milliseconds pause_;
  std::optional<Milliseconds> differ_since_;
};

}  // namespace hyps::manager
