// The client's connection, and the handover from the threads of the bus to waiting callers.
#include <algorithm>

#include "common/client/client.hpp"

namespace hyps::client {
namespace {

constexpr const char* kHubStatuses = "hyps/hub/+/status";
constexpr std::size_t kMaxUnreadMessages = 4096;

bool is_watched(const std::vector<std::string>& filters, const std::string& topic) {
  return std::ranges::any_of(filters, [&](const auto& one) { return bus::matches(one, topic); });
}

}  // namespace

Client::Client(Options options)
    : options_(std::move(options)),
      self_{bus::Role::client,
            (is_valid_name(options_.user) ? options_.user + "/" : "cli-") + random_name()} {}

Client::~Client() {
  update([this] { is_closing_ = true; });
  if (bus_) bus_->stop(200);
}

Result<std::unique_ptr<Client>> Client::start(Options options) {
  std::unique_ptr<Client> client(new Client(std::move(options)));
  HYPS_CHECK(client->connect());
  return client;
}

Status Client::connect() {
  bus::MqttOptions mqtt = options_.mqtt;
  mqtt.report = [this](std::string_view event, const auto& fields) {
    if (options_.mqtt.report) options_.mqtt.report(event, fields);
    for (const auto& field : fields) {
      if (field.first != "reason") continue;
      update([&] {
        if (event == "bus.message_dropped") dropped_reason_ = field.second;
        if (event == "bus.waiting" || event == "seal.missing") waiting_reason_ = field.second;
      });
    }
  };
  mqtt.refused = [this](const std::string& topic) { update([&] { forbidden_.insert(topic); }); };
  HYPS_TRY(bus_, options_.make_bus(mqtt, self_));
  bus_->subscribe(bus::inbox(self_));
  bus_->subscribe(answer_topic());
  if (!options_.user.empty()) bus_->subscribe(reply_topic());
  if (!is_watched(options_.watched, "hyps/hub/any/status")) bus_->subscribe(kHubStatuses);
  for (const std::string& topic : options_.watched) bus_->subscribe(topic);
  bus_->start({
      .message = [this](bus::Message message) { receive(std::move(message)); },
      .connected = [this] { update([this] { ++connections_; }); },
      .disconnected = [this](const std::string&) { update([this] { online_hubs_.clear(); }); },
  });
  return {};
}

void Client::update(const std::function<void()>& change) {
  const Lock lock(mutex_);
  change();
  changed_.notify_all();
}

void Client::receive(bus::Message message) {
  Lock lock(mutex_);
  const bool is_hub_status = bus::matches(kHubStatuses, message.topic);
  if (is_hub_status && message.payload.text() == bus::kOnline) {
    online_hubs_.insert(message.topic);
    ++hub_arrivals_;
  } else if (is_hub_status) {
    online_hubs_.erase(message.topic);
  }
  if (is_hub_status ? is_watched(options_.watched, message.topic) : !consume(message)) {
    // Backpressure must not hold up a reply for which the reader is waiting.
    changed_.wait(lock, [this] {
      return messages_.size() < kMaxUnreadMessages || waiters_ > 0 || is_closing_;
    });
    messages_.push_back(std::move(message));
  }
  lock.unlock();
  changed_.notify_all();
}

bool Client::wait(Lock& lock, Milliseconds timeout, const std::function<bool()>& until) {
  ++waiters_;
  if (messages_.size() >= kMaxUnreadMessages) changed_.notify_all();
  const bool has_happened = changed_.wait_for(lock, timeout, until);
  --waiters_;
  return has_happened;
}

Status Client::publish_unlocked(Lock& lock, bus::Message message) {
  lock.unlock();
  Status status = publish(std::move(message));
  lock.lock();
  return status;
}

std::optional<bus::Message> Client::next_message(Milliseconds timeout) {
  Lock lock(mutex_);
  if (!wait(lock, timeout, [this] { return !messages_.empty(); })) return std::nullopt;
  bus::Message message = std::move(messages_.front());
  messages_.pop_front();
  return message;
}

Status Client::wait_for_broker(Milliseconds timeout) {
  Lock lock(mutex_);
  if (wait(lock, timeout, [this] { return connections_ > 0; })) return {};
  return Error{ErrorKind::disconnected, waiting_reason_};
}

void Client::tick() {
  bus_->tick();
  const Lock lock(mutex_);
  forbidden_.clear();
}

bool Client::is_hub_online() const {
  const Lock lock(mutex_);
  return !online_hubs_.empty();
}

int Client::connections() const {
  const Lock lock(mutex_);
  return connections_;
}

int Client::record_changes() const {
  const Lock lock(mutex_);
  return record_changes_ + hub_arrivals_;
}

bool Client::is_forbidden(const std::string& topic) const {
  const Lock lock(mutex_);
  return forbidden_.contains(topic);
}

}  // namespace hyps::client
