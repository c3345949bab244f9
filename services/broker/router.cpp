#include "services/broker/router.hpp"

#include <charconv>

namespace hyps::broker {
namespace {

constexpr Milliseconds kReportPeriod{1000};
constexpr std::size_t kSessionsPerMillisecond = 2;  // A long report must not occupy the hub.
constexpr const char* kNobodysTopic = "$resume";    // No wildcard matches it.

std::int64_t number_in(std::string_view text) {
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace

// Most messages are between the hub and the other services.
bool Router::needs_properties(std::string_view topic) {
  return !topic.starts_with("hyps/w/") && !topic.starts_with("hyps/v/") &&
         !topic.starts_with("hyps/m/");
}

// Mosquitto does not say when it has routed a message, so whatever happens next ends that.
void Router::settle() {
  subscribers_.end_result();
  routed_topic_.clear();
  fate_ = Fate::ordinary;
}

Router::Routing Router::on_message(const Client& sender, const bus::Message& message, int qos) {
  settle();
  unreleased_.erase(message.payload.data());  // The broker has dropped that one with its session.
  if (!needs_properties(message.topic)) return {};
  routed_topic_ = message.topic;
  routed_payload_ = message.payload.data();
  if (qos == 0) fate_ = Fate::expendable;
  if (const auto input = bus::parse_input_topic(message.topic)) {
    fate_ = qos == 2 ? on_exact_input(sender, message, *input) : on_input(message, *input);
    return {.needs_queued_property = fate_ == Fate::queued || fate_ == Fate::refused};
  }
  if (message.topic == bus::plugin::kTakenTopic && sender.id == bus::kInputSession) {
    const auto taken = bus::plugin::decode<bus::plugin::Taken>(message.payload.text());
    if (taken && taken->rules.is_known && taken->rules != inputs_.rules()) next_report_ = {};
    if (taken) inputs_.on_taken(*taken);
  }
  const bool is_resume = message.topic == bus::plugin::kResumeTopic;
  if (is_resume) {
    const auto resume = bus::plugin::decode<bus::plugin::Resume>(message.payload.text());
    if (!resume) return {};
    hub_ = {std::string(sender.id), std::string(sender.user)};
    subscribers_.resume(*resume);
    owes_report_ = true;
  }
  if (message.properties.empty() || sender.id != hub_.first || sender.user != hub_.second)
    return {};
  const auto mark = bus::plugin::Mark::parse(message.property(bus::plugin::kMarkProperty));
  if (!mark) return {};
  fate_ = Fate::result;
  return {.number = subscribers_.begin_result(is_resume ? kNobodysTopic : message.topic, *mark,
                                              message.payload.size())};
}

Router::Fate Router::on_input(const bus::Message& image, const bus::InputTopic& input) {
  if (!image.response_topic.empty()) subscribers_.note_response_topic(image.response_topic);
  const bool is_queued = inputs_.takes(image, input);
  const std::string problem = inputs_.problem(std::ssize(image.payload.bytes()), is_queued);
  if (!problem.empty()) {
    ++refused_;
    effects_.messages.push_back(refusal_of(image, input, problem));
    return Fate::refused;
  }
  if (is_queued) inputs_.add(image, input);
  return is_queued ? Fate::queued : fate_;
}

// A publisher that has missed the broker's reply sends the image again on its next connection.
// Mosquitto drops that copy, but shows it to the plugin first.
Router::Fate Router::on_exact_input(const Client& sender, const bus::Message& image,
                                    const bus::InputTopic& input) {
  constexpr std::size_t kMaxUnreleased = 10'000;
  const Digest digest = digest_of(image.payload.bytes());
  for (auto& [payload, one] : unreleased_) {
    if (!one.is_sender_gone || one.sender != sender.id || one.digest != digest ||
        one.topic != image.topic || sender.starts_clean)
      continue;
    one.is_sender_gone = false;
    return one.fate;
  }
  const Fate fate = on_input(image, input);
  if (unreleased_.size() >= kMaxUnreleased) unreleased_.erase(unreleased_.begin());
  if (fate != Fate::ordinary && !image.payload.empty())
    unreleased_[image.payload.data()] = {image.topic, fate, std::string(sender.id), false, digest};
  return fate;
}

// The statistics client matches every input, so the broker asks at least once when it routes one.
void Router::on_release(std::string_view topic, const void* payload) {
  const auto released = unreleased_.extract(payload);
  if (released.empty() || released.mapped().topic != topic) return;
  settle();
  routed_topic_ = topic;
  routed_payload_ = payload;
  fate_ = released.mapped().fate;
}

bool Router::may_read(const Client& client, std::string_view topic, std::string_view payload) {
  on_release(topic, payload.data());
  if (client.id == kStatisticsClient) {
    if (topic == kStoredBytesTopic) inputs_.set_other_bytes(number_in(payload));
    if (topic == bus::plugin::kDroppedTopic) dropped_ = number_in(payload);
    return false;
  }
  subscribers_.see(client);
  if (subscribers_.is_abandoned(client)) return false;
  // A subscriber to all topics would otherwise get these every second.
  if (topic == bus::plugin::kResumeTopic || topic == bus::plugin::kTakenTopic) return false;
  if (topic == bus::plugin::kReportTopic) return report_readers_.contains(client.id);
  const bool is_session = client.id == bus::kInputSession;
  // Frames do not wait for the hub.
  if (is_session && !inputs_.has_reader() && bus::parse_input_topic(std::string(topic)))
    return false;
  // The broker also checks its own messages, the plugin's, and those of a client that returns.
  if (payload.data() != routed_payload_ || topic != routed_topic_) {
    subscribers_.note_other_message(client, payload.size());
    return true;
  }
  if (fate_ == Fate::result) return subscribers_.may_receive(client);
  if (fate_ == Fate::refused) return false;
  if (fate_ == Fate::queued && (is_session || client.id == hub_.first)) return false;
  if (fate_ != Fate::expendable) subscribers_.note_other_message(client, payload.size());
  return true;
}

void Router::on_forbidden(const Client& client, std::string_view topic, std::string_view payload) {
  subscribers_.see(client);
  if (fate_ == Fate::result && payload.data() == routed_payload_ && topic == routed_topic_)
    subscribers_.withhold(client);
}

bool Router::on_subscribe(const Client& client, const std::string& filter, int qos) {
  settle();
  if (filter == bus::plugin::kReportTopic) report_readers_.emplace(client.id);
  return client.id == bus::kInputSession || subscribers_.subscribe(client, filter, qos);
}

void Router::on_unsubscribe(const Client& client, const std::string& filter) {
  settle();
  subscribers_.unsubscribe(client, filter);
}

// A client can be disconnected while a message is being routed, so this does not settle.
void Router::on_disconnect(const Client& client) {
  if (client.id == bus::kInputSession) inputs_.on_disconnect();
  for (auto& [payload, one] : unreleased_) {
    if (one.sender == client.id) one.is_sender_gone = true;
  }
  report_readers_.erase(std::string(client.id));
  subscribers_.disconnect(client);
}

Router::Effects Router::tick(Milliseconds steady, std::int64_t day, bool keeps_sessions) {
  settle();
  subscribers_.set_time(steady, day);
  inputs_.set_time(steady);
  effects_.deliveries = inputs_.take_deliveries();
  if (steady >= earliest_report_ && (subscribers_.take_urgency() || steady >= next_report_)) {
    next_report_ = steady + kReportPeriod;
    bus::plugin::Report report = subscribers_.report();
    earliest_report_ = steady + Milliseconds(report.sessions.size() / kSessionsPerMillisecond);
    report.keeps_sessions = keeps_sessions;
    report.access = access_;
    report.max_packet_bytes = options_.max_packet_bytes;
    report.spool_problem = inputs_.spool_problem();
    report.images_refused = refused_;
    report.messages_dropped = dropped_;
    if (std::exchange(owes_report_, false) || !report.wants_after.empty() || report != reported_) {
      effects_.messages.push_back({.topic = bus::plugin::kReportTopic,
                                   .payload = Blob::of(bus::plugin::encode(report)),
                                   .retained = true,
                                   .is_expendable = true});
    }
    reported_ = std::move(report);
    effects_.saved = to_save();
  }
  return std::exchange(effects_, {});
}

}  // namespace hyps::broker
