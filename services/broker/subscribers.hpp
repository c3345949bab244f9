// Subscribers: follows the persistent sessions through the hub's outbox (README.md). It is pure.
#pragma once

#include <deque>
#include <set>
#include <string_view>

#include "common/base/time.hpp"
#include "common/cluster/messaging/broker_plugin.hpp"
#include "services/broker/options.hpp"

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

// Whether a restarted Mosquitto can be given the session, although its options are unknown.
bool is_restorable(const bus::plugin::Session& session);

class Subscribers {
 public:
  explicit Subscribers(const std::vector<bus::plugin::Session>& restored,
                       const Options& options = {});

  void set_time(Milliseconds steady, std::int64_t day);
  // Any access check shows whether its client is connected.
  void see(const Client& client);
  // Returns false if the subscription must be refused, because its results could not be kept.
  bool subscribe(const Client& client, const std::string& filter, int qos);
  void unsubscribe(const Client& client, const std::string& filter);
  void disconnect(const Client& client);
  void note_response_topic(const std::string& topic);

  // The broker routes a marked result between these two calls. Each routing has a number, and the
  // first call returns it.
  std::int64_t begin_result(std::string topic, const bus::plugin::Mark& mark, std::size_t bytes);
  [[nodiscard]] bool may_receive(const Client& client);
  void withhold(const Client& client);
  void end_result();
  void note_other_message(const Client& client, std::size_t bytes);

  void resume(const bus::plugin::Resume& resume);
  // No client's queue holds the message of this routing any more.
  void confirm(std::int64_t routing);

  // Whether the plugin has ended this absent client's session, which Mosquitto still has.
  [[nodiscard]] bool is_abandoned(const Client& client) const;
  // It is empty unless a persistent session has this client ID.
  [[nodiscard]] std::string_view user_of(std::string_view id) const;
  [[nodiscard]] bus::plugin::Report report() const;
  [[nodiscard]] std::vector<bus::plugin::Session> to_save() const;
  // Whether something has happened that the hub should hear of at once.
  bool take_urgency() { return std::exchange(is_urgent_, false); }

 private:
  struct Volume {
    std::int64_t count = 0;
    std::int64_t bytes = 0;
  };
  struct Delivery {
    Position number;
    std::int64_t routing;
    std::int64_t bytes;
    Milliseconds time;
    Volume others;  // They precede it in the queue.
    bool may_be_dropped;
  };
  struct Subscriber : bus::plugin::Session {
    bool is_connected = false;
    const void* connection = nullptr;  // The latest one.
    std::int64_t departure = 0;        // Orders the absent sessions of one day.
    bool is_paused = false;            // It takes no results until its client returns.
    bool is_restored = false;          // Its client has not connected since the broker started.
    bool has_all_filters = true;
    std::set<std::string> old_filters = {};     // A client without its session may not renew these.
    Position position = bus::plugin::kUnknown;  // Its queue has had every result up to this one.
    std::deque<Delivery> unconfirmed = {};
    std::int64_t unconfirmed_bytes = 0;
    bool is_full = false;         // It takes no results until half of those are confirmed.
    std::int64_t last_alone = 0;  // The latest routing that went to no other client.
    // All its other messages, and those that it has read, because a later result is confirmed.
    Volume others = {};
    Volume others_read = {};
    Milliseconds ready_at{0};
    // These three refer to the result that is being routed.
    bool was_offered = false;
    bool has_taken = false;
    bool is_forbidden = false;
  };
  struct Result {
    std::string topic;
    bus::plugin::Mark mark;
    std::int64_t bytes = 0;
    std::string only_for = {};  // The ID of the session that this repeat probes.
    int receivers = 0;
  };

  Subscriber* find(const Client& client);
  bool make_room(std::string_view user, bool gets_results, bool is_transient);
  bool follow(Subscriber& subscriber);
  void abandon(const Subscriber& subscriber);
  void end(const Subscriber& subscriber);
  static void lose_queue(Subscriber& subscriber);
  void confirm_until(Subscriber& subscriber, Position number);
  void follow_run(std::int64_t run);
  bool take(Subscriber& subscriber);
  [[nodiscard]] bool is_crowded(const Subscriber& subscriber) const;
  [[nodiscard]] bool needs_probe(const Subscriber& subscriber) const;
  [[nodiscard]] bool is_ready(const Subscriber& subscriber) const;

  const std::int64_t window_results_;
  const std::int64_t window_bytes_;
  const Volume max_other_;
  std::map<std::string, Subscriber, std::less<>> subscribers_;  // By client ID.
  std::set<std::string> ended_;
  std::set<std::string> displaced_;
  std::map<std::string, const void*, std::less<>> abandoned_;  // With their last connections.
  std::optional<Result> result_;
  std::int64_t routings_ = 0;
  std::int64_t routings_before_tick_ = 0;
  std::int64_t departures_ = 0;
  std::int64_t run_ = 0;
  Position latest_ = 0;
  Milliseconds now_{0};
  std::int64_t today_ = 0;
  bool is_urgent_ = true;
};

}  // namespace hyps::broker
