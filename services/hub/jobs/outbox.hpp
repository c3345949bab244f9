// Outbox: keeps the outcomes that a subscriber with a persistent session has not acknowledged, and
// repeats them when a broker's plugin asks (services/broker/README.md).
#pragma once

#include "common/cluster/messaging/broker_plugin.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Outbox : Rules {
 public:
  using Position = bus::plugin::Position;

  explicit Outbox(State& state) : Rules(state), health_(state.broker), random_(state.random) {}

  void restore(std::map<Position, std::int64_t> sizes, std::string_view subscribers);
  // Stores and marks an outcome that is about to be published, if a subscriber is owed it.
  void keep(Publish& outcome);
  void on_report(const BrokerReported& event);
  void on_drop_count(std::string_view count);  // From a broker without the plugin.
  void tick();

 private:
  struct Broker {
    bus::plugin::Report report;
    Milliseconds resumed_at{0};
  };

  std::int64_t run();
  Position track(const bus::plugin::Session& reported, bool is_current);
  void resume(const std::string& node, std::optional<bus::plugin::Mark> mark = {});
  void repeat(const std::string& node, Position after);
  void forget_absent();
  void trim(store::Batch& batch);
  void update_health();

  BrokerHealth& health_;
  Random& random_;
  std::int64_t run_ = 0;
  Position latest_ = 0;
  std::map<Position, std::int64_t> sizes_;
  std::int64_t bytes_ = 0;
  std::map<std::string, bus::plugin::Session> subscribers_;  // By their keys, like the next.
  std::set<std::string> overtaken_;
  std::vector<bus::plugin::Session> saved_;
  std::map<std::string, Broker> brokers_;  // By BrokerReported::node.
  std::int64_t foreign_drops_ = 0;
  Milliseconds next_upkeep_{0};
};

}  // namespace hyps::hub
