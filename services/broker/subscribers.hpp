// Subscribers: follows the persistent sessions through the hub's outbox (README.md). It is pure.
#pragma once

#include <deque>
#include <set>
#include <string_view>

#include "common/base/time.hpp"
#include "common/cluster/messaging/broker_plugin.hpp"

namespace hyps::broker {

using bus::plugin::Position;

struct Client {
  std::string_view id;
  std::string_view user = {};
  const void* connection = nullptr;  // It is null until a restored session's client connects.
  bool starts_clean = false;
  bool is_mqtt5 = false;
  bool has_subscriptions = false;
};

class Subscribers {
 public:
  // With a gate, withhold() reports every result that a session may not read.
  explicit Subscribers(const std::vector<bus::plugin::Session>& restored, bool has_gate = false);

  void set_time(Milliseconds steady, std::int64_t day);
  // Any access check shows whether its client is connected.
  void see(const Client& client);
  void subscribe(const Client& client, const std::string& filter, int qos);
  void unsubscribe(const Client& client, const std::string& filter);
  void disconnect(const Client& client);

  // The broker routes a marked result between these two calls.
  void begin_result(std::string topic, const bus::plugin::Mark& mark);
  [[nodiscard]] bool may_receive(const Client& client);
  void withhold(const Client& client);
  void end_result();
  void note_other_message(const Client& client, std::size_t bytes);

  void resume(const bus::plugin::Resume& resume);
  // The broker holds no more than this many messages for all its clients.
  void confirm(std::size_t held);

  // It is empty unless a persistent session has this client ID.
  [[nodiscard]] std::string_view user_of(std::string_view id) const;
  [[nodiscard]] bus::plugin::Report report() const;
  [[nodiscard]] std::vector<bus::plugin::Session> to_save() const;
  // Whether something has happened that the hub should hear of at once.
  bool take_urgency() { return std::exchange(is_urgent_, false); }

 private:
  struct Delivery {
    Position number;
    Milliseconds time;
  };
  struct Subscriber : bus::plugin::Session {
    bool is_connected = false;
    const void* connection = nullptr;  // The latest one.
    bool is_paused = false;            // It takes no results until its client returns.
    bool has_all_filters = true;
    Position position = bus::plugin::kUnknown;  // Its queue has had every result up to this one.
    std::deque<Delivery> unconfirmed = {};
    // An estimate of the time that its client will need for the other messages in its queue.
    Milliseconds backlog{0};
    Milliseconds ready_at{0};
    // These three refer to the result that is being routed.
    bool was_offered = false;
    bool has_taken = false;
    bool is_forbidden = false;
  };
  struct Result {
    std::string topic;
    bus::plugin::Mark mark;
  };

  Subscriber* find(const Client& client);
  Subscriber* add(const Client& client);
  void end(const Subscriber& subscriber);
  static void lose_queue(Subscriber& subscriber);
  void follow_run(std::int64_t run);
  [[nodiscard]] bool is_current(const Subscriber& subscriber) const;

  const bool has_gate_;
  std::map<std::string, Subscriber, std::less<>> subscribers_;  // By client ID.
  std::set<std::string> ended_;
  std::optional<Result> result_;
  std::int64_t run_ = 0;
  Position latest_ = 0;
  Milliseconds now_{0};
  std::int64_t today_ = 0;
  bool is_urgent_ = true;
};

}  // namespace hyps::broker
