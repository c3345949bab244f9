#include "services/hub/driver/seat.hpp"

#include <utility>

#include "common/base/random.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::hub {

namespace {

constexpr std::chrono::milliseconds kLookEvery{50};
constexpr std::chrono::milliseconds kAskEvery{1000};
constexpr int kPartingMs = 500;

// A hub answers it as any client.
bus::Peer asking(const std::string& id) { return {bus::Role::client, "hub-" + id}; }

}  // namespace

Seat::Seat(std::string id, std::unique_ptr<bus::Bus> bus)
    : id_(std::move(id)), client_(std::to_string(random_number())), bus_(std::move(bus)) {
  bus_->subscribe(bus::kHubStatuses);
  bus_->subscribe(bus::inbox(asking(client_)));
  bus::Handlers handlers;
  handlers.message = [this](const bus::Message& message) { take(message); };
  // What it says to itself comes behind all that the broker has kept.
  handlers.connected = [this] { publish(bus::inbox(asking(client_)), {}); };
  handlers.disconnected = [this](const std::string&) {
    const std::lock_guard lock(mutex_);
    is_away_ = true;
  };
  bus_->start(std::move(handlers));
}

Seat::~Seat() { bus_->stop(kPartingMs); }

void Seat::publish(std::string topic, Blob payload, bool retained) {
  (void)bus_->publish(
      {.topic = std::move(topic), .payload = std::move(payload), .retained = retained});
}

void Seat::ask() {
  publish(bus::outbox(asking(client_)), protocol::encode(protocol::Query{1, "status", {}}));
}

void Seat::take(const bus::Message& message) {
  const std::lock_guard lock(mutex_);
  if (const auto status = bus::parse_status_topic(message.topic)) {
    if (message.payload.text() == bus::kOnline) {
      online_.insert(status->id);
    } else {
      online_.erase(status->id);
      news_.notify_all();
    }
    return;
  }
  has_looked_ = true;
  has_reply_ = has_reply_ || !message.payload.empty();
  is_away_ = false;
  heard_ = runtime::now().steady;
  news_.notify_all();
}

bool Seat::wait(const std::atomic<bool>& stopped, bool is_displaced, Milliseconds patience) {
  std::unique_lock lock(mutex_);
  while (!has_looked_ && !stopped.load()) news_.wait_for(lock, kLookEvery);
  heard_ = runtime::now().steady;  // Opening the store may have taken longer than `patience`.
  const std::string other = online_.empty() ? id_ : *online_.begin();
  // Until it replies, a hub with our own id may be our crashed predecessor, whose last will is
  // late.
  const auto has_rival = [&] { return is_displaced || has_reply_ || other != id_; };
  const auto is_over = [&] { return stopped.load() || (online_.empty() && !has_rival()); };
  bool is_logged = false;
  while (!is_over() && (is_away_ || runtime::now().steady - heard_ < patience)) {
    if (has_rival() && !std::exchange(is_logged, true)) {
      runtime::log_error("hub.stands_by",
                         {{"why", "hub '" + other +
                                      "' is already using this broker; stop one of the hubs, or "
                                      "give each its own broker"}});
    }
    ask();
    news_.wait_for(lock, kAskEvery, is_over);
  }
  if (stopped.load()) return false;
  // One that is gone without a word would keep others away for ever.
  for (const std::string& gone : online_) {
    publish(bus::status_topic("hub", gone), Blob::copy_of(std::string(bus::kOffline)), true);
  }
  return true;
}

}  // namespace hyps::hub
