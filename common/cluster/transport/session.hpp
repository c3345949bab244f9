// Session: a persistent MQTT session. The broker queues its QoS 1 messages while the process is
// away, and repeats those that were not acknowledged. Thread-safe.
#pragma once

#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

class Session {
 public:
  // They run on the session's thread.
  struct Handlers {
    std::function<void()> connected;
    // QoS 1 messages, in order. No handler is called again before acknowledge().
    std::function<void(std::vector<Message>)> batch;
    std::function<void(Message)> expendable = {};  // QoS 0 messages. Without it, they are dropped.
  };

  // Disconnects, and leaves the session at the broker.
  virtual ~Session() = default;
  // These two must be repeated after `connected`. MqttOptions::live_filter applies to every filter
  // within it.
  virtual void subscribe(const std::string& filter) = 0;
  virtual void unsubscribe(const std::string& filter) = 0;
  // Subscribes with QoS 0. Message::retained then also marks what was just published with that
  // flag.
  virtual void watch(const std::string& filter) = 0;
  virtual void acknowledge() = 0;
  // Sends the message once, if the session is connected. It waits behind an unacknowledged batch.
  virtual void publish(Message message) = 0;
};

// Connects, and keeps connecting. The client ID names the session.
std::unique_ptr<Session> open_mqtt_session(MqttOptions options, Session::Handlers handlers);

}  // namespace hyps::bus
