#include "services/cli/chaos/plain_clients.hpp"

#include <future>
#include <utility>

#include "common/cluster/messaging/topics.hpp"

namespace hyps::cli {

PlainClients::PlainClients(bus::MqttOptions options, std::string output_topic)
    : options_(std::move(options)), output_topic_(std::move(output_topic)) {
  options_.report = [](std::string_view, const auto&) {};
  publisher_ = bus::make_mqtt_bus(options_);
  publisher_->start({[](const bus::Message&) {}, [] {}, [](const std::string&) {}});
  options_.client_id += "-results";
  const auto on_connected = [this] {
    const std::lock_guard lock(mutex_);
    if (subscriber_) subscriber_->subscribe(output_topic_);
    has_subscribed_ = true;
  };
  const auto on_batch = [this](std::vector<bus::Message> batch) {
    const std::lock_guard lock(mutex_);
    std::ranges::move(batch, std::back_inserter(results_));
    if (subscriber_) subscriber_->acknowledge();
  };
  const std::lock_guard lock(mutex_);
  subscriber_ = bus::open_mqtt_session(options_, {on_connected, on_batch});
}

// A clean connection with the same ID replaces the session. Its subscription tells the plugin.
PlainClients::~PlainClients() {
  publisher_->stop(0);
  std::unique_lock lock(mutex_);
  auto subscriber = std::move(subscriber_);
  lock.unlock();
  subscriber.reset();
  std::promise<void> connected;
  std::once_flag once;
  const auto successor = bus::make_mqtt_bus(options_);
  successor->subscribe(bus::kClusterStatus);
  successor->start({[](const bus::Message&) {},
                    [&] { std::call_once(once, [&] { connected.set_value(); }); },
                    [](const std::string&) {}});
  connected.get_future().wait_for(std::chrono::seconds(1));
  successor->stop(0);
}

void PlainClients::publish(std::string topic, Blob image, const std::string& tag) {
  (void)publisher_->publish({.topic = std::move(topic),
                             .payload = std::move(image),
                             .correlation = tag,
                             .properties = {{"keep", "all"}},
                             .settled = [this] { ++acknowledged_; }});
}

std::vector<bus::Message> PlainClients::take_results() {
  const std::lock_guard lock(mutex_);
  return std::exchange(results_, {});
}

}  // namespace hyps::cli
