// The real worker. Its partitions take as long as on its Pi, and their outputs are zeros.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>

#include "common/cluster/transport/link_rate.hpp"
#include "services/worker/condition.hpp"
#include "services/worker/core.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/scenarios/site.hpp"

namespace hyps::sim {

class WorkerNode final : public Process {
 public:
  WorkerNode(Site& site, const std::string& id);

  bool fails_tasks = false;

 private:
  struct Life {
    Life(const worker::CoreConfig& config, std::function<void(bus::News)> take);

    worker::Core core;
    bus::Inbox inbox;
    worker::ConditionWatch condition;
    bus::LinkRate link;
    std::uint64_t received_bytes = 0;
    std::shared_ptr<ClientBus> bus;
    std::vector<Blob> frames;                // They leave together at the end of the round.
    std::set<std::uint64_t> streams;         // They are being sent.
    std::deque<std::function<void()>> work;  // The compute thread is busy with the first.
    std::map<worker::Serial, const partition::Partition*> loaded;
  };

  void on_start() override;
  void on_crash() override;
  void on_tick() override;
  [[nodiscard]] protocol::Pace pace(double gflops) const;
  void watch_pace(double reported, double previous);
  void take(const bus::News& news);
  void step(const worker::Event& event);
  void publish(const protocol::Message& message);

  void perform(const worker::Publish& effect) { publish(effect.message); }
  void perform(const worker::Pulse& effect);
  void perform(const worker::SendTensor& effect);
  void perform(const worker::StopSending& effect) { life_->streams.erase(effect.stream); }
  void perform(const worker::Drop& effect) { life_->inbox.drop(bus::kHub, effect.stream); }
  void perform(const worker::Fetch& effect);
  void perform(const worker::Load& effect);
  void perform(const worker::Compute& effect);
  void perform(const worker::Wait& effect);
  void perform(const worker::Log& effect);
  void perform(const auto& /*effect*/) {}

  // Runs `then` once the compute thread has done these operations, and tells it their time.
  void compute(double flops, const std::function<void(double ms)>& then);
  void run_for(double ms, std::function<void()> then);

  Site& site_;
  Pi& pi_;
  std::set<std::string> cache_;
  std::shared_ptr<Life> life_;
};

}  // namespace hyps::sim
