#include "services/hub/api/alerts.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/printable.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxAlerts = 50;
constexpr std::size_t kMaxOpenListed = 20;
constexpr Milliseconds kAlertLifetime{86'400'000};
constexpr Milliseconds kFirstAlertRetry{1000};
constexpr Milliseconds kLongestAlertRetry{60'000};
constexpr Milliseconds kAlertFailureMemory{600'000};

}  // namespace

void Alerts::restore(const std::string& record) {
  if (record.empty()) return;
  try {
    const Json stored = parse_json(record);
    policy_.restore(stored.at("open").get<AlertPolicy::Episodes>(), s_.now);
    stored.at("messages").get_to(messages_);
    stored.at("published").get_to(published_);
    for (const auto& [tag, number] : stored.at("delivered").items())
      number.get_to(receivers_[tag].delivered);
  } catch (const Json::exception&) {
    io_.log(Log::Level::error, "record.damaged", {{"record", kAlerts}});
  }
  latest_ = messages_.empty() ? 0 : messages_.back().number;
}

void Alerts::save() {
  Json delivered = Json::object();
  for (const auto& [tag, receiver] : receivers_) delivered[tag] = receiver.delivered;
  io_.put(kAlerts, Blob::of(dump({{"open", policy_.open()},
                                  {"messages", messages_},
                                  {"published", published_},
                                  {"delivered", delivered}})));
}

// A new webhook gets only the messages that follow.
void Alerts::follow(const ClientRecords& records) {
  if (std::exchange(followed_records_, records.digest()) == records.digest()) return;
  std::map<std::string, Receiver> receivers;
  for (AlertTarget& target : alert_targets(records.all())) {
    const std::string tag = digest_of(target.url).hex().substr(0, 8);
    const Receiver* known = lookup(receivers_, tag);
    receivers[tag] = known != nullptr ? *known : Receiver{{}, latest_};
    receivers[tag].target = std::move(target);
  }
  receivers_ = std::move(receivers);
}

bool Alerts::update(const Troubles& troubles, const ClientRecords& records) {
  follow(records);
  const std::pair before(latest_, published_);
  for (AlertMessage& message : policy_.step(troubles, s_.now)) {
    message.number = ++latest_;
    message.id = fmt::format("{}-{}", message.unix_ms, message.number);
    message.open.resize(std::min(message.open.size(), kMaxOpenListed));
    messages_.push_back(std::move(message));
    if (messages_.size() > kMaxAlerts) messages_.pop_front();
  }
  for (const AlertMessage& message : messages_) {
    if (message.number > published_ && io_.is_connected()) publish(message);
  }
  if (std::pair(latest_, published_) != before) save();
  post_next();
  std::string problem;
  for (const auto& [tag, receiver] : receivers_) {
    if (receiver.failure.empty() || s_.now.steady - receiver.failed_at > kAlertFailureMemory)
      continue;
    problem = "a webhook does not get the alerts: " + receiver.failure;
  }
  return std::exchange(problem_, problem) != problem;
}

void Alerts::publish(const AlertMessage& message) {
  published_ = message.number;
  io_.publish(bus::kIncidentsTopic, dump(static_cast<const reply::Alert&>(message)), true);
}

// A broker that has restarted has lost the retained message.
void Alerts::on_connected() {
  if (!messages_.empty() && published_ == latest_) publish(messages_.back());
}

void Alerts::post_next() {
  for (auto& [tag, receiver] : receivers_) {
    if (posting_ || s_.now.steady < receiver.retry_at) continue;
    // A camera's webhook hears of that camera by its own settings, and of no other one.
    const auto next = std::ranges::find_if(messages_, [&, &to = receiver](const AlertMessage& one) {
      return one.number > to.delivered && s_.now.unix_ms - one.unix_ms < kAlertLifetime.count() &&
             (!one.is_of_camera || to.target.camera.empty());
    });
    if (next == messages_.end()) continue;
    posting_.emplace(tag, next->number);
    constexpr std::size_t kMaxTextBytes = 300;  // Servers limit the size of a header.
    const std::string text = printable(next->text.substr(0, kMaxTextBytes));
    io_.emit(PostWebhook{receiver.target.url, receiver.target.format, printable(next->story),
                         dump({{"event", next->event},
                               {"id", next->id},
                               {"unix_ms", next->unix_ms},
                               {"text", text}})});
  }
}

void Alerts::on_posted(const Status& status) {
  const auto posted = std::exchange(posting_, std::nullopt);
  Receiver* receiver = posted ? lookup(receivers_, posted->first) : nullptr;
  if (!posted || receiver == nullptr) return;
  receiver->failure = status ? "" : status.error().message;
  receiver->failed_at = s_.now.steady;
  if (!status) io_.log(Log::Level::warn, "alert.failed", {{"why", receiver->failure}});
  // A server that refuses a message would refuse it again.
  if (status || status.error().kind == ErrorKind::invalid) {
    receiver->delivered = posted->second;
    receiver->pause = Milliseconds(0);
    save();
  } else {
    receiver->pause = std::clamp(2 * receiver->pause, kFirstAlertRetry, kLongestAlertRetry);
    receiver->retry_at = s_.now.steady + receiver->pause;
  }
  post_next();
}

}  // namespace hyps::hub
