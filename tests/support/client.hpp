// A user of a cluster, over MQTT as any other: sends inputs, keeps every answer and event it ever
// sees, asks the hub. One thread.
#pragma once

#include <gmock/gmock.h>

#include <deque>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "common/base/bounded_queue.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::test {

using nlohmann::json;
using Clock = std::chrono::steady_clock;

struct Answer {
  std::string topic;
  std::string correlation;
  std::string text;
  json body;
};

class Client {
 public:
  explicit Client(int port, const std::string& id = "test-client");
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  [[nodiscard]] std::string answer_topic() const { return "hyps/c/" + self_.id + "/answer"; }

  // Sends an input under a job-id and remembers it until it is answered.
  void ask(const std::string& model, const std::string& job, const Blob& payload,
           const std::string& source = {});
  void publish(const bus::Message& message);
  // What the bus need not take.
  Status try_publish(const bus::Message& message) { return bus_->publish(message); }
  void send(const protocol::Message& message);

  // True once everything asked has an answer. Asks again when the broker or hub came back, and
  // when nothing was heard for a while: what was on its way may be lost.
  bool wait_answered(int timeout_ms) {
    return pump([&] { return open_.empty(); }, timeout_ms);
  }
  // Takes in what comes for so long.
  void listen(int ms) {
    pump([] { return false; }, ms);
  }
  // Listens, and then waits for a reply of the hub, which arrives after all that it sent earlier.
  // Call this before checking that the hub has not sent something.
  [[nodiscard]] bool listen_and_catch_up(int ms) {
    listen(ms);
    return query("status").is_object();
  }
  bool pump(const std::function<bool()>& until, int timeout_ms);

  [[nodiscard]] std::set<std::string> unanswered() const;
  // By job; on whichever topic, in order of arrival. What refers to one stays good when more come.
  [[nodiscard]] const std::map<std::string, std::deque<Answer>>& answers() const {
    return answers_;
  }
  // As if it had never been answered: it may be asked again.
  void forget(const std::string& job) { answers_.erase(job); }
  [[nodiscard]] const json& answer_of(const std::string& job) const {
    return answers_.at(job).front().body;
  }
  [[nodiscard]] const std::vector<json>& events() const { return events_; }
  // Those since the last call.
  std::vector<json> take_events() { return std::exchange(events_, {}); }
  [[nodiscard]] std::size_t open_jobs() const { return open_.size(); }
  // Services that have said so, and not taken it back, since the last call of take_online.
  [[nodiscard]] const std::set<std::string>& online() const { return online_; }
  std::set<std::string> take_online() { return std::exchange(online_, {}); }

  // What else the hub sent to this client: PartStored, Refused of a file.
  [[nodiscard]] const std::vector<protocol::Message>& messages() const { return messages_; }

  // The hub's reply to a Query; {"refused": why} where it refuses; null when nobody answers.
  json query(const std::string& what, const std::string& name = {}, int timeout_ms = 20'000) {
    return request(protocol::Query{0, what, name}, timeout_ms);
  }
  // Query, Deploy or Remove; likewise.
  template <typename Request>
  json request(Request request, int timeout_ms = 20'000) {
    request.request = ++requests_;
    return reply_to(request, timeout_ms);
  }
  bool wait_query(const std::string& what, const std::string& name,
                  const std::function<bool(const json&)>& wanted, int timeout_ms = 30'000);
  bool wait_workers_online(int count, int timeout_ms = 30'000);

 private:
  struct Incoming {
    bool connected = false;  // else: a message
    bus::Message message;
  };

  json reply_to(const protocol::Message& request, int timeout_ms);
  void handle(Incoming incoming);
  void take_status(const bus::StatusTopic& of, bool is_online);
  void take_answer(const bus::Message& message, json body);
  void take_reply(const Blob& frame);
  void ask_again();

  bus::Peer self_;
  BoundedQueue<Incoming> incoming_{100'000};
  Clock::time_point ask_again_at_ = Clock::now() + std::chrono::seconds(3);
  std::map<std::string, bus::Message> open_;  // by job
  std::map<std::string, std::deque<Answer>> answers_;
  std::vector<json> events_;
  std::set<std::string> online_;
  std::uint64_t requests_ = 0;
  std::map<std::uint64_t, json> replies_;
  std::vector<protocol::Message> messages_;
  std::unique_ptr<bus::Bus> bus_;
};

}  // namespace hyps::test
