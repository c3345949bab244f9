// Alerts: stores the messages about incidents, and delivers them over MQTT and to webhooks
// (README.md, "Alerts").
#pragma once

#include <deque>

#include "common/api/settings/alerts.hpp"
#include "services/hub/api/alert_policy.hpp"
#include "services/hub/api/client_records.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Alerts {
 public:
  Alerts(const State& state, Io& io) : s_(state), io_(io) {}

  // `record` is empty in a new store.
  void restore(const std::string& record);
  // Call it about twice a second. Returns whether problem() has changed.
  bool update(const Troubles& troubles, const ClientRecords& records);
  void on_connected();
  void on_posted(const Status& status);
  // Says why a webhook does not get its messages, or is empty.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Receiver {
    AlertTarget target;
    std::int64_t delivered = 0;  // The number of the latest message that it no longer needs.
    Milliseconds retry_at{0};
    Milliseconds pause{0};
    std::string failure = {};
    Milliseconds failed_at{0};
  };

  void follow(const ClientRecords& records);
  void publish(const AlertMessage& message);
  void post_next();
  void save();

  const State& s_;
  Io& io_;
  AlertPolicy policy_;
  std::deque<AlertMessage> messages_;          // The oldest comes first.
  std::int64_t latest_ = 0;                    // The number of the latest message.
  std::int64_t published_ = 0;                 // The same for the MQTT topic.
  std::map<std::string, Receiver> receivers_;  // By a digest of the URL, which is a secret.
  std::optional<Digest> followed_records_;
  std::optional<std::pair<std::string, std::int64_t>> posting_;  // The receiver and the message.
  std::string problem_;
};

}  // namespace hyps::hub
