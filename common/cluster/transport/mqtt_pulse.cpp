// The pulse over MQTT.
#include <atomic>
#include <thread>
#include <utility>

#include "common/cluster/transport/mosquitto_client.hpp"
#include "common/cluster/transport/pulse.hpp"

namespace hyps::bus {

namespace {

constexpr int kPulseKeepAliveS = 5;  // the least that libmosquitto takes
constexpr int kLoopMs = 100;
constexpr int kNoRetain = 0;
constexpr int kPulseQos = 0;

class MqttPulse : public Pulse {
 public:
  explicit MqttPulse(MqttOptions options) : options_(std::move(options)) {}

  ~MqttPulse() override {
    thread_.request_stop();
    if (connected_.load()) mosquitto_disconnect(client_.get());  // This wakes the thread.
    if (thread_.joinable()) thread_.join();
  }

  void start(std::string filter, Handler handler) override {
    filter_ = std::move(filter);
    handler_ = std::move(handler);
    auto client = make_mosquitto_client(options_, /*starts_clean=*/true, this);
    if (!client) return report("pulse.failed", client.error().message);
    client_ = std::move(*client);
    mosquitto_connect_callback_set(client_.get(), [](mosquitto*, void* self, int refused) {
      static_cast<MqttPulse*>(self)->on_connect(refused);
    });
    mosquitto_message_callback_set(client_.get(),
                                   [](mosquitto*, void* self, const mosquitto_message* message) {
                                     static_cast<MqttPulse*>(self)->on_message(*message);
                                   });
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  }

  bool send(const std::string& topic, const Blob& payload) override {
    if (!connected_.load()) return false;
    return mosquitto_publish(client_.get(), nullptr, topic.c_str(),
                             static_cast<int>(payload.size()), payload.data(), kPulseQos,
                             kNoRetain) == MOSQ_ERR_SUCCESS;
  }

 private:
  void run(const std::stop_token& stop) {
    keep_connecting(options_, stop, [&](const Address& target, const std::string& host) {
      serve(target, host, stop);
      connected_.store(false);
      return was_served_;
    });
  }

  // One connection, until it ends.
  void serve(const Address& target, const std::string& host, const std::stop_token& stop) {
    was_served_ = false;
    const int rc = mosquitto_connect(client_.get(), host.c_str(), target.port, kPulseKeepAliveS);
    if (rc != MOSQ_ERR_SUCCESS) return;
    while (mosquitto_loop(client_.get(), kLoopMs, 1) == MOSQ_ERR_SUCCESS) {
      if (stop.stop_requested()) mosquitto_disconnect(client_.get());
      if (broker_of(options_) != target) return;
    }
  }

  void on_connect(int refused) {
    const std::string why = refused != 0 ? mosquitto_connack_string(refused) : "";
    const bool is_news = std::exchange(refused_, why) != why;
    if (refused != 0 && is_news) report("pulse.refused", why);
    if (refused != 0) return;
    was_served_ = true;
    if (!filter_.empty()) mosquitto_subscribe(client_.get(), nullptr, filter_.c_str(), kPulseQos);
    connected_.store(true);
  }

  void on_message(const mosquitto_message& message) {
    const auto* bytes = static_cast<const char*>(message.payload);
    const std::string_view payload(bytes == nullptr ? "" : bytes,
                                   static_cast<std::size_t>(message.payloadlen));
    handler_(message.topic, Blob::copy_of(payload));
  }

  void report(std::string_view event, const std::string& why) const {
    if (options_.report) options_.report(event, {{"why", why}});
  }

  const MqttOptions options_;
  std::string filter_;
  Handler handler_;
  MosquittoClient client_{nullptr, mosquitto_destroy};
  std::atomic<bool> connected_{false};
  bool was_served_ = false;  // of the pulse's thread, as what follows
  std::string refused_;      // why it was refused last; said once
  std::jthread thread_;
};

}  // namespace

std::unique_ptr<Pulse> make_mqtt_pulse(MqttOptions options) {
  return std::make_unique<MqttPulse>(std::move(options));
}

}  // namespace hyps::bus
