#include "services/broker/router.hpp"

#include <charconv>

namespace hyps::broker {
namespace {

constexpr Milliseconds kReportPeriod{1000};
constexpr const char* kNobodysTopic = "$resume";  // No wildcard matches it.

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

// Mosquitto does not say when it has routed a message or published its statistics, so whatever
// happens next ends both.
void Router::settle() {
  subscribers_.end_result();
  routed_topic_.clear();
  is_result_ = is_refused_ = is_only_for_session_ = false;
  // The first samples add retained messages between the two counts.
  if (!std::exchange(statistics_.is_new, false) || statistics_.samples <= 2) return;
  const std::int64_t held = statistics_.stored - statistics_.retained;
  if (held < 0) return;
  subscribers_.confirm(static_cast<std::size_t>(held));
  inputs_.keep_latest(static_cast<std::size_t>(held));  // The hub's report may have been lost.
  inputs_.set_stored_bytes(statistics_.stored_bytes);
}

std::string Router::on_message(const Client& sender, const bus::Message& message) {
  settle();
  if (!needs_properties(message.topic)) return {};
  routed_topic_ = message.topic;
  routed_payload_ = message.payload.data();
  is_expendable_ = message.is_expendable;
  if (const auto input = bus::parse_input_topic(message.topic)) return on_input(message, *input);
  if (message.topic == bus::plugin::kTakenTopic)
    inputs_.on_taken(number_in(message.payload.text()));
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
  is_result_ = mark.has_value();
  if (mark) subscribers_.begin_result(is_resume ? kNobodysTopic : message.topic, *mark);
  return {};
}

std::string Router::on_input(const bus::Message& image, const bus::InputTopic& input) {
  const std::int64_t bytes = std::ssize(image.payload.bytes());
  const bool is_queued = !image.is_expendable && inputs_.takes(image.topic);
  const std::string problem = inputs_.problem(bytes, is_queued);
  is_refused_ = !problem.empty();
  if (is_refused_) {
    ++refused_;
    effects_.messages.push_back(refusal_of(image, input, problem));
  }
  if (is_refused_ || !is_queued) return {};
  const InputQueue::Serial serial = inputs_.add(bytes);
  is_only_for_session_ = serial.is_only_copy && image.property("durability") != "none";
  return std::to_string(serial.number).append(is_only_for_session_ ? bus::plugin::kOnlyCopy : "");
}

void Router::take_statistic(std::string_view topic, std::string_view payload) {
  if (topic == kStoredTopic) statistics_.stored = number_in(payload);
  if (topic == kStoredBytesTopic) statistics_.stored_bytes = number_in(payload);
  if (topic == kRetainedTopic) statistics_.retained = number_in(payload);
  if (topic == bus::plugin::kDroppedTopic) statistics_.dropped = number_in(payload);
  if (topic != kUptimeTopic) return;
  ++statistics_.samples;
  statistics_.is_new = true;
}

bool Router::may_read(const Client& client, std::string_view topic, std::string_view payload) {
  if (client.id == kStatisticsClient) {
    take_statistic(topic, payload);
    return false;
  }
  subscribers_.see(client);
  // A subscriber to all topics would otherwise get these every second.
  if (topic == bus::plugin::kResumeTopic || topic == bus::plugin::kTakenTopic) return false;
  if (topic == bus::plugin::kReportTopic) return report_readers_.contains(client.id);
  // The broker also checks the waiting messages of a client that returns.
  if (payload.data() != routed_payload_ || topic != routed_topic_) return true;
  if (is_only_for_session_ && client.id == hub_.first) return client.id == options_.input_session;
  if (is_result_) return subscribers_.may_receive(client);
  if (!is_refused_ && !is_expendable_) subscribers_.note_other_message(client, payload.size());
  return !is_refused_;
}

void Router::on_forbidden(const Client& client, std::string_view topic, std::string_view payload) {
  subscribers_.see(client);
  if (is_result_ && payload.data() == routed_payload_ && topic == routed_topic_)
    subscribers_.withhold(client);
}

void Router::on_subscribe(const Client& client, const std::string& filter, int qos) {
  settle();
  if (filter == bus::plugin::kReportTopic) report_readers_.emplace(client.id);
  if (client.id == options_.input_session) return inputs_.subscribe(filter);
  if (!filter.starts_with("$share/")) subscribers_.subscribe(client, filter, qos);
}

void Router::on_unsubscribe(const Client& client, const std::string& filter) {
  settle();
  if (client.id == options_.input_session) return inputs_.unsubscribe(filter);
  subscribers_.unsubscribe(client, filter);
}

// A client can be disconnected while a message is being routed, so this does not settle.
void Router::on_disconnect(const Client& client) {
  if (client.id == options_.input_session) inputs_.disconnect();
  report_readers_.erase(std::string(client.id));
  subscribers_.disconnect(client);
}

Router::Effects Router::tick(Milliseconds steady, std::int64_t day, bool keeps_sessions) {
  subscribers_.set_time(steady, day);
  settle();
  if (subscribers_.take_urgency() || steady >= next_report_) {
    next_report_ = steady + kReportPeriod;
    bus::plugin::Report report = subscribers_.report();
    report.keeps_sessions = keeps_sessions;
    report.access = access_;
    report.max_bytes = options_.max_queued_bytes;
    report.max_messages = options_.max_queued_messages;
    report.images_refused = refused_;
    report.messages_dropped = statistics_.dropped;
    const bool is_waiting = report.wants_after != bus::plugin::kUnknown;
    if (std::exchange(owes_report_, false) || is_waiting || report != reported_) {
      effects_.messages.push_back({.topic = bus::plugin::kReportTopic,
                                   .payload = Blob::of(bus::plugin::encode(report)),
                                   .retained = true,
                                   .is_expendable = true});
    }
    reported_ = std::move(report);
    effects_.sessions = subscribers_.to_save();
  }
  return std::exchange(effects_, {});
}

}  // namespace hyps::broker
