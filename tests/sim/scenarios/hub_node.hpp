// The real hub, with a thread that takes time for each packet, and a card that takes time to sync.
#pragma once

#include <memory>
#include <optional>

#include "services/hub/driver/rounds.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/scenarios/site.hpp"

namespace hyps::sim {

class HubNode final : public Process, private bus::Outlet {
 public:
  explicit HubNode(Site& site);

  [[nodiscard]] const hub::State& state() const { return rounds_->state(); }

 private:
  class Card;

  void on_start() override;
  void on_crash() override {}
  void on_tick() override;
  Status publish(bus::Message message) override { return bus_->publish(std::move(message)); }
  Status send(std::string topic, bus::Source source) override {
    return bus_->send(std::move(topic), std::move(source));
  }
  void wake() override { bus_->wake(); }

  hub::Rounds::Ports ports();
  void receive(bus::Message message);
  void end_round_soon();

  Site& site_;
  Queue thread_;
  std::shared_ptr<ClientBus> bus_;
  std::optional<bus::Inbox> inbox_;
  std::optional<hub::Rounds> rounds_;
  bool is_round_open_ = false;
};

}  // namespace hyps::sim
