// Outbox: keeps the outcomes that a subscriber with a persistent session has not acknowledged, and
// repeats them when a broker's plugin asks (services/broker/README.md).
#pragma once

#include "common/cluster/messaging/broker_plugin.hpp"
#include "services/hub/jobs/result_log.hpp"

namespace hyps::hub {

class Outbox : Rules {
 public:
  using Position = bus::plugin::Position;

  explicit Outbox(State& state)
      : Rules(state), health_(state.broker), random_(state.random), log_(state) {}

  void restore(const OutboxExtent& extent, std::string_view subscribers);
  [[nodiscard]] bool has_subscribers() const { return !subscribers_.empty(); }
  // Adds an outcome to the batch, if a subscriber is owed it. The message must bear the mark.
  std::optional<bus::plugin::Mark> keep(const Publish& outcome, std::uint64_t sequence,
                                        store::Batch& batch);
  void on_report(const BrokerReported& event);
  void on_drop_count(std::string_view count);  // From a broker without the plugin.
  void tick();

 private:
  struct Broker {
    bus::plugin::Report report;
    Milliseconds resumed_at{0};
    int repeats = 0;  // They are being read.
  };

  std::int64_t run();
  static const bus::plugin::Session* find_reported(const Broker& broker,
                                                   const bus::plugin::Session& session);
  void inherit(const bus::plugin::Session& reported);
  Position track(const bus::plugin::Session& reported, bool is_current);
  // With a reason, it is an incident.
  void forget(const std::string& key, const char* why);
  void resume(const std::string& node, std::optional<bus::plugin::Mark> mark = {});
  void repeat(const std::string& node, Position after);
  void forget_absent();
  void note_overtaken(Position deleted);
  void save_subscribers();
  void update_health();

  BrokerHealth& health_;
  Random& random_;
  ResultLog log_;
  std::int64_t run_ = 0;
  std::map<std::string, bus::plugin::Session> subscribers_;  // By their keys, like the next.
  std::set<std::string> overtaken_;
  std::vector<bus::plugin::Session> saved_;
  std::map<std::string, Broker> brokers_;  // By BrokerReported::node.
  std::int64_t foreign_drops_ = 0;
  Milliseconds next_upkeep_{0};
  Milliseconds next_save_{0};
};

}  // namespace hyps::hub
