// The MQTT bus: a thread that keeps one link open and moves the lanes through it.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/base/units.hpp"
#include "common/cluster/transport/lanes.hpp"
#include "common/cluster/transport/leader_tracker.hpp"
#include "common/cluster/transport/link_rate.hpp"
#include "common/cluster/transport/mqtt_link.hpp"
#include "common/cluster/transport/probe.hpp"
#include "common/cluster/transport/reporter.hpp"
#include "common/cluster/transport/tls_diagnosis.hpp"

namespace hyps::bus {

namespace {

using Clock = std::chrono::steady_clock;
using Outcome = MqttLink::Outcome;
constexpr std::chrono::milliseconds kProbePeriod{20};
// A broker that listens but does not want us (password, access) is not asked fifty times a second,
// nor one that ends one connection after another (a second client of our name).
constexpr std::chrono::milliseconds kRefusedPause{500};
constexpr std::chrono::milliseconds kShortLife{1000};
constexpr int kMaxShortLives = 5;
constexpr std::chrono::milliseconds kIdleWait{100};
constexpr std::chrono::milliseconds kSocketWait{1};
constexpr std::chrono::milliseconds kStallTime{40};
constexpr std::chrono::milliseconds kPahoSleep{1000};
constexpr int kProbeTimeoutMs = 1000;
// A message of so many bytes tells that many are on their way here.
constexpr std::size_t kTellingBytes = 16U << 10U;

Milliseconds now() {
  return std::chrono::duration_cast<Milliseconds>(Clock::now().time_since_epoch());
}

class MqttBus : public Bus {
 public:
  explicit MqttBus(MqttOptions options)
      : options_(std::move(options)),
        reporter_(options_.report, fmt::format("{}:{}", options_.host, options_.port)),
        lanes_(options_.max_queued_messages, options_.max_queued_bytes) {}

  ~MqttBus() override { finish(Clock::now(), true); }

  Status publish(Message message) override {
    if (!is_valid_topic(message.topic)) return not_a_topic(message.topic);
    std::unique_lock lock(mutex_);
    if (stopping_) return Error{ErrorKind::disconnected, "the connection is closed"};
    Status status = lanes_.add_control(std::move(message));
    wake_sender(std::move(lock));
    return status;
  }

  Status send(std::string topic, Source source) override {
    if (!is_valid_topic(topic)) return not_a_topic(topic);
    std::unique_lock lock(mutex_);
    if (!link_up_) return Error{ErrorKind::disconnected, "no broker to send " + topic + " to"};
    Status status = lanes_.add_bulk(std::move(topic), std::move(source));
    wake_sender(std::move(lock));
    return status;
  }

  void wake() override {
    std::unique_lock lock(mutex_);
    lanes_.wake();
    wake_sender(std::move(lock));
  }

  LinkRates link_rates() const override {
    const std::lock_guard lock(mutex_);
    return {sending_.bytes_per_second(), arriving_.bytes_per_second(), round_trip_s_};
  }

  void subscribe(std::string filter) override {
    if (is_valid_filter(filter)) {
      filters_.push_back(std::move(filter));
    } else {
      reporter_.bad_filter(filter);
    }
  }

  void start(Handlers handlers) override {
    handlers_ = std::move(handlers);
    thread_ = std::thread([this] { run(); });
  }

  void stop(int ms) override { finish(Clock::now() + std::chrono::milliseconds(ms), false); }

 private:
  static Status not_a_topic(const std::string& topic) {
    return Error{ErrorKind::invalid, "'" + topic + "' is not a valid topic for publishing"};
  }

  // If it has something to do: a wake-up costs as much as a small message. Without the lock, which
  // it would wait for at once.
  void wake_sender(std::unique_lock<std::mutex> lock, std::size_t bytes_ended = 0) {
    const bool has_work =
        lanes_.waits_for_socket() || stopping_ || bytes_ended >= kTellingBytes;  // to measure
    lock.unlock();
    if (has_work) changed_.notify_one();
  }

  void finish(Clock::time_point drain_until, bool with_will) {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
      with_will_ = with_will;
      drain_until_ = drain_until;
    }
    changed_.notify_one();
    if (thread_.joinable()) thread_.join();
  }

  void run() {
    int short_lives = 0;
    bool uses_name = false;
    while (!is_over()) {
      MqttOptions target = choose_broker();
      const auto address = probe(target.host, target.port, kProbeTimeoutMs);
      if (!address) {
        reporter_.waiting(address.error().message, now());
        if (options_.tracker) options_.tracker->note_unreachable();
        pause(kProbePeriod);
        continue;
      }
      if (!uses_name) target.host = *address;
      auto link = connect(target);
      // A TLS proxy may choose the broker by its name.
      if (!link.ok()) uses_name = !uses_name && !target.tls.authority.empty();
      if (has_moved() || (link.ok() && !wait_for_leader())) continue;
      if (!link.ok()) {
        const std::string cause = is_over() ? "" : diagnose_tls(target);
        reporter_.waiting(cause.empty() ? link.error().message : cause, now(),
                          cause.empty() ? obstacle_in(link.error()) : Obstacle::tls);
        pause(kRefusedPause);
        continue;
      }
      const auto since = Clock::now();
      serve(**link);
      link->reset();
      short_lives = Clock::now() - since < kShortLife ? short_lives + 1 : 0;
      if (short_lives > kMaxShortLives) pause(kRefusedPause);
    }
  }

  // Paho has MQTT 5's reason codes only in its text: a bad name or password, and not authorised.
  static Obstacle obstacle_in(const Error& error) {
    const auto has = [&](const char* code) {
      return error.message.find(code) != std::string::npos;
    };
    return has("[134]") || has("[135]") ? Obstacle::login : Obstacle::unreachable;
  }

  MqttOptions choose_broker() {
    MqttOptions target = options_;
    if (!options_.tracker) return target;
    broker_ = options_.tracker->update();
    target.host = broker_.host;
    target.port = broker_.port;
    reporter_.set_broker(broker_.text());
    return target;
  }

  bool has_moved() const { return options_.tracker && options_.tracker->broker() != broker_; }

  // Nothing is sent to a hub that does not lead. Returns false if the connection is of no use.
  bool wait_for_leader() {
    const auto since = Clock::now();
    while (options_.tracker) {
      if (options_.tracker->update() != broker_) return false;
      const std::string refusal = options_.tracker->refusal();
      if (refusal.empty()) break;
      if (Clock::now() - since > kShortLife)
        reporter_.waiting(refusal, now(), Obstacle::not_leader);
      pause(kProbePeriod);
      const std::lock_guard lock(mutex_);
      if (is_over_locked() || !lost_reason_.empty()) return false;
    }
    return true;
  }

  // REQUIRES: the lock is held. It is released meanwhile.
  void follow_leader(std::unique_lock<std::mutex>& lock) {
    if (!options_.tracker || Clock::now() < next_follow_) return;
    next_follow_ = Clock::now() + kProbePeriod;
    lock.unlock();
    const bool is_elsewhere =
        options_.tracker->update() != broker_ || !options_.tracker->refusal().empty();
    lock.lock();
    if (is_elsewhere && lost_reason_.empty()) lost_reason_ = "this control node no longer leads";
  }

  Result<std::unique_ptr<MqttLink>> connect(const MqttOptions& target) {
    {
      const std::lock_guard lock(mutex_);
      lost_reason_.clear();
    }
    return connect_mqtt(
        target, filters_,
        {.message = [this](Message message) { on_message(std::move(message)); },
         .ended = [this](std::uint64_t serial, Outcome outcome) { on_ended(serial, outcome); },
         .lost = [this](std::string reason) { on_lost(std::move(reason)); },
         .given_up = [this] { return is_over() || has_moved(); }});
  }

  // From connected to lost or stopped.
  void serve(MqttLink& link) {
    std::vector<Message> too_large;
    {
      const std::lock_guard lock(mutex_);
      too_large = lanes_.limit_packets(link.max_packet_bytes());
      lanes_.limit_in_flight(link.receive_maximum());
      link_up_ = true;
      sending_.begin();
      arriving_.begin();
    }
    drop(too_large, "the message exceeds the broker's maximum packet size");
    reporter_.connected();
    if (handlers_.connected) handlers_.connected();
    std::unique_lock lock(mutex_);
    while (lost_reason_.empty() && !is_over_locked()) {
      measure(link);
      if (send_next(link, lock)) continue;
      const auto wait = lanes_.has_in_flight() ? kStallTime : kIdleWait;
      changed_.wait_for(lock, lanes_.waits_for_socket() ? kSocketWait : wait);
      wake_if_stalled(link, lock);
      follow_leader(lock);
    }
    link_up_ = false;
    const std::string reason = lost_reason_;
    const bool with_will = with_will_;
    const std::vector<Message> given_up = lanes_.lost();
    lock.unlock();
    drop(given_up, "the connection was lost on every attempt");
    if (reason.empty()) link.disconnect(with_will ? will() : std::nullopt);
    if (!reason.empty()) reporter_.lost(reason);
    if (!reason.empty() && handlers_.disconnected) handlers_.disconnected(reason);
  }

  // REQUIRES: the lock is held. It is released meanwhile.
  void wake_if_stalled(MqttLink& link, std::unique_lock<std::mutex>& lock) {
    const auto stalled = Clock::now() - sent_at_;
    if (!lanes_.has_in_flight() || stalled < stall_limit_ || stall_limit_ > kPahoSleep) return;
    stall_limit_ *= 4;
    lock.unlock();
    link.wake();
    lock.lock();
  }

  // At every wake, so that what went through between two of them is known by the kernel's count,
  // whatever kept this process from running. REQUIRES: the lock is held.
  void measure(const MqttLink& link) {
    const auto time = Clock::now().time_since_epoch();
    if (time - measured_ < LinkRate::kLeastTime) return;
    measured_ = time;
    const Through through = link.through();
    sending_.saw(through.sent, time);
    arriving_.saw(through.received, time);
    if (through.round_trip_s > 0) round_trip_s_ = through.round_trip_s;
  }

  void on_message(Message message) {
    if (options_.tracker && message.topic == kAnnouncementTopic) {
      options_.tracker->receive(broker_, message.payload.text());
      const auto is_wanted = [&](const auto& filter) { return matches(filter, message.topic); };
      if (std::ranges::none_of(filters_, is_wanted)) return;
    }
    if (message.payload.size() >= kTellingBytes) changed_.notify_one();  // to measure
    handlers_.message(std::move(message));
  }

  void drop(const std::vector<Message>& messages, const char* why) {
    for (const Message& message : messages) {
      {
        const std::lock_guard lock(mutex_);
        reporter_.dropped(message.topic, why, now());
      }
      if (message.settled) message.settled();
    }
  }

  std::optional<Message> will() const {
    if (options_.will_topic.empty()) return std::nullopt;
    return Message{.topic = options_.will_topic,
                   .payload = Blob::copy_of(std::string_view(options_.will_payload)),
                   .retained = true,
                   .properties = options_.will_properties};
  }

  // False if there is nothing to send, or no room. REQUIRES: the lock is held; it is let go while a
  // source or Paho works, so that neither a publisher nor a callback waits for them.
  bool send_next(MqttLink& link, std::unique_lock<std::mutex>& lock) {
    if (!lanes_.waits_for_socket()) return false;
    const Room room = link.room();
    auto next = lanes_.next_control(now(), room);
    if (!next) {
      auto bulk = lanes_.take_bulk(room);
      if (!bulk) return false;
      lock.unlock();
      auto frame = bulk->source(bulk->bytes);
      lock.lock();
      if (!frame) return true;  // this one is through
      if (frame->empty()) {
        lanes_.put_aside(std::move(*bulk));
        return true;
      }
      const std::string topic = bulk->topic;
      auto chunk = lanes_.add_chunk(std::move(*bulk), std::move(*frame), now());
      if (!chunk.ok()) {
        reporter_.dropped(topic, chunk.error().message, now());
        return true;
      }
      next = std::move(*chunk);
    }
    lock.unlock();
    const Status status = link.publish(next->message, next->serial);
    lock.lock();
    sent_at_ = Clock::now();
    stall_limit_ = kStallTime;
    if (!status.ok() && lost_reason_.empty()) lost_reason_ = status.error().message;
    return true;
  }

  bool is_over() {
    const std::lock_guard lock(mutex_);
    return is_over_locked();
  }
  // Stopping, and nothing is left to wait for.
  bool is_over_locked() const {
    return stopping_ && (lanes_.control_idle() || Clock::now() >= drain_until_);
  }
  void pause(std::chrono::milliseconds time) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, time, [&] { return is_over_locked(); });
  }

  void on_ended(std::uint64_t serial, Outcome outcome) {
    std::unique_lock lock(mutex_);
    if (outcome == Outcome::too_large) lanes_.shrink_chunks(serial);
    const auto ended = lanes_.ended(serial, now());
    const bool has_handler = outcome == Outcome::refused && options_.refused;
    if (ended && outcome != Outcome::taken && !has_handler) {
      reporter_.dropped(ended->topic, reason_of(outcome, ended->bytes), now());
    }
    wake_sender(std::move(lock), ended ? ended->bytes : 0);
    if (ended && has_handler) options_.refused(ended->topic);
    if (ended && ended->settled) ended->settled();
  }

  static std::string reason_of(Outcome outcome, std::size_t bytes) {
    if (outcome == Outcome::refused) return "the broker rejected the message";
    return fmt::format("the broker rejected a message of {}: raise its message_size_limit",
                       format_bytes(static_cast<std::int64_t>(bytes)));
  }

  void on_lost(std::string reason) {
    const std::lock_guard lock(mutex_);
    if (lost_reason_.empty()) lost_reason_ = std::move(reason);
    changed_.notify_one();
  }

  const MqttOptions options_;
  Reporter reporter_;
  std::vector<std::string> filters_;
  Handlers handlers_;
  std::thread thread_;
  Address broker_;  // The bus's thread changes it only between two connections.
  Clock::time_point next_follow_;
  Clock::time_point sent_at_;
  std::chrono::milliseconds stall_limit_ = kStallTime;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable changed_;
  Lanes lanes_;
  LinkRate sending_;
  LinkRate arriving_;
  double round_trip_s_ = 0;
  LinkRate::Time measured_{0};  // when last
  bool link_up_ = false;
  bool stopping_ = false;
  bool with_will_ = false;
  Clock::time_point drain_until_;
  std::string lost_reason_;
};

}  // namespace

std::unique_ptr<Bus> make_mqtt_bus(MqttOptions options) {
  return std::make_unique<MqttBus>(std::move(options));
}

}  // namespace hyps::bus
