// The real manager and planner. Building a plan's bundles only takes time.
#pragma once

#include <memory>

#include "services/manager/core.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/scenarios/site.hpp"

namespace hyps::sim {

class ManagerNode final : public Process {
 public:
  explicit ManagerNode(Site& site);

 private:
  void on_start() override;
  void on_crash() override {}
  void on_tick() override { step(manager::Tick{}); }
  void step(const manager::Event& event);
  void prepare(const manager::PrepareModel& order);
  void upload(double bytes, const manager::Prepared& prepared);

  Site& site_;
  manager::Core core_{{}};
  std::shared_ptr<ClientBus> bus_;
};

}  // namespace hyps::sim
