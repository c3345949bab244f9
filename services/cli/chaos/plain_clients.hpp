// A publisher and a subscriber as a user would write them: they know one address, the subscriber
// has a persistent session, and no image is sent again once the broker has acknowledged it.
#pragma once

#include <atomic>
#include <mutex>

#include "common/cluster/transport/session.hpp"

namespace hyps::cli {

class PlainClients {
 public:
  PlainClients(bus::MqttOptions options, std::string output_topic);
  ~PlainClients();  // Ends the session.
  PlainClients(const PlainClients&) = delete;
  PlainClients& operator=(const PlainClients&) = delete;

  [[nodiscard]] bool has_subscribed() const { return has_subscribed_; }
  // `tag` is the correlation data of the image and of its result.
  void publish(std::string topic, Blob image, const std::string& tag);
  [[nodiscard]] std::size_t acknowledged() const { return acknowledged_; }
  std::vector<bus::Message> take_results();

 private:
  bus::MqttOptions options_;
  const std::string output_topic_;
  std::atomic<bool> has_subscribed_ = false;
  std::atomic<std::size_t> acknowledged_ = 0;
  std::mutex mutex_;  // Guards the next two.
  std::vector<bus::Message> results_;
  std::unique_ptr<bus::Session> subscriber_;
  std::unique_ptr<bus::Bus> publisher_;
};

}  // namespace hyps::cli
