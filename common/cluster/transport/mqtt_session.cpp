// The session over libmosquitto, which queues its acknowledgements until it is told to write.
#include <mqtt_protocol.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/cluster/transport/mosquitto_client.hpp"
#include "common/cluster/transport/mosquitto_properties.hpp"
#include "common/cluster/transport/session.hpp"

namespace hyps::bus {
namespace {

Message from_mosquitto(const mosquitto_message& in, const mosquitto_property* properties) {
  const std::span payload(static_cast<const std::byte*>(in.payload),
                          static_cast<std::size_t>(in.payloadlen));
  Message message{in.topic, Blob::copy_of(payload), in.retain};
  message.is_expendable = in.qos == 0;
  read_properties(properties, message);
  return message;
}

void publish_with(mosquitto* client, const Message& message) {
  mosquitto_property* properties = make_properties(message);
  mosquitto_publish_v5(client, nullptr, message.topic.c_str(),
                       static_cast<int>(message.payload.size()), message.payload.data(),
                       message.is_expendable ? 0 : 1, message.retained, properties);
  mosquitto_property_free_all(&properties);
}

class MqttSession final : public Session {
 public:
  MqttSession(MqttOptions options, Handlers handlers)
      : options_(std::move(options)),
        handlers_(std::move(handlers)),
        thread_([this](const std::stop_token& stop) {
          keep_connecting(options_, stop, [&](const Address& broker, const std::string& host) {
            serve(host, broker.port, stop);
            return false;  // The longer pause lets a displaced hub notice its successor.
          });
        }) {}

  ~MqttSession() override {
    thread_.request_stop();
    ::eventfd_write(wakeup_, 1);
    thread_.join();
    ::close(wakeup_);
  }

  void subscribe(const std::string& filter) override { request(filter, Request::subscribe); }
  void unsubscribe(const std::string& filter) override { request(filter, Request::unsubscribe); }
  void watch(const std::string& filter) override { request(filter, Request::watch); }
  void acknowledge() override {
    const std::lock_guard lock(mutex_);
    is_acknowledged_ = true;
    acknowledged_.notify_one();
  }
  void publish(Message message) override {
    const std::lock_guard lock(mutex_);
    if (!is_connected_ || outgoing_bytes_ > options_.max_queued_bytes) return;
    outgoing_bytes_ += message.payload.size();
    outgoing_.push_back(std::move(message));
    ::eventfd_write(wakeup_, 1);
  }

 private:
  // No ping is sent while a batch waits for a slow disk.
  static constexpr int kKeepAliveSeconds = 600;
  static constexpr int kIdleMs = 1000;
  static constexpr std::size_t kMaxBatch = 256;
  static constexpr std::size_t kMaxBatchBytes = 4U << 20U;

  enum class Request : std::uint8_t { subscribe, unsubscribe, watch };

  void request(const std::string& filter, Request what) {
    const std::lock_guard lock(mutex_);
    if (is_connected_) requests_.emplace_back(filter, what);
    ::eventfd_write(wakeup_, 1);
  }

  void set_connected(bool is_connected) {
    const std::lock_guard lock(mutex_);
    is_connected_ = is_connected;
    requests_.clear();
    outgoing_.clear();
    outgoing_bytes_ = 0;
  }

  bool connect(mosquitto* client, const std::string& host, int port) const {
    mosquitto_connect_callback_set(client, [](mosquitto*, void* self, int refusal) {
      if (refusal != 0) return;
      static_cast<MqttSession*>(self)->set_connected(true);
      static_cast<MqttSession*>(self)->handlers_.connected();
    });
    mosquitto_message_v5_callback_set(client,
                                      [](mosquitto*, void* self, const mosquitto_message* in,
                                         const mosquitto_property* properties) {
                                        auto& session = *static_cast<MqttSession*>(self);
                                        if (in->qos > 0 || session.handlers_.expendable)
                                          session.add(from_mosquitto(*in, properties));
                                      });
    mosquitto_property* properties = nullptr;
    mosquitto_property_add_int16(&properties, MQTT_PROP_RECEIVE_MAXIMUM, kMaxBatch);
    mosquitto_property_add_int32(&properties, MQTT_PROP_SESSION_EXPIRY_INTERVAL, UINT32_MAX);
    const int code = mosquitto_connect_bind_v5(client, host.c_str(), port, kKeepAliveSeconds,
                                               nullptr, properties);
    mosquitto_property_free_all(&properties);
    return code == MOSQ_ERR_SUCCESS;
  }

  void serve(const std::string& host, int port, const std::stop_token& stop) {
    const auto made = make_mosquitto_client(options_, /*starts_clean=*/false, this);
    if (!made || !connect(made->get(), host, port)) return;
    mosquitto* client = made->get();
    while (write(client) && !stop.stop_requested() && read(client) && deliver(stop)) {
    }
    set_connected(false);
  }

  bool write(mosquitto* client) {
    const std::lock_guard lock(mutex_);
    for (const auto& [filter, what] : std::exchange(requests_, {})) {
      const int flags =
          is_live(filter) ? MQTT_SUB_OPT_RETAIN_AS_PUBLISHED | MQTT_SUB_OPT_SEND_RETAIN_NEVER : 0;
      if (what == Request::subscribe) {
        mosquitto_subscribe_v5(client, nullptr, filter.c_str(), 1, flags, nullptr);
      } else if (what == Request::watch) {
        mosquitto_subscribe_v5(client, nullptr, filter.c_str(), 0, MQTT_SUB_OPT_RETAIN_AS_PUBLISHED,
                               nullptr);
      } else {
        mosquitto_unsubscribe(client, nullptr, filter.c_str());
      }
    }
    for (const Message& message : std::exchange(outgoing_, {})) publish_with(client, message);
    outgoing_bytes_ = 0;
    return mosquitto_loop_misc(client) == MOSQ_ERR_SUCCESS &&
           mosquitto_loop_write(client, 1) == MOSQ_ERR_SUCCESS;
  }

  // Takes what has arrived. TLS may hold a packet that poll() does not show.
  bool read(mosquitto* client) {
    std::array<pollfd, 2> files{{{mosquitto_socket(client), POLLIN, 0}, {wakeup_, POLLIN, 0}}};
    if (mosquitto_want_write(client)) files[0].events |= POLLOUT;
    const bool may_have_more = std::exchange(batch_bytes_, 0) > 0;
    ::poll(files.data(), files.size(), may_have_more ? 0 : kIdleMs);
    eventfd_t ignored = 0;
    if (files[1].revents != 0) ::eventfd_read(wakeup_, &ignored);
    files[0].events = POLLIN;
    batch_.clear();
    for (std::size_t reads = 0; reads < kMaxBatch && batch_bytes_ < kMaxBatchBytes; ++reads) {
      const std::size_t before = batch_.size();
      if (mosquitto_loop_read(client, 1) != MOSQ_ERR_SUCCESS) return false;
      if (batch_.size() == before && ::poll(files.data(), 1, 0) <= 0) break;
    }
    return true;
  }

  // Returns false if the batch remains unacknowledged.
  bool deliver(const std::stop_token& stop) {
    if (batch_.empty()) return true;
    handlers_.batch(std::exchange(batch_, {}));
    std::unique_lock lock(mutex_);
    acknowledged_.wait(lock, stop, [this] { return is_acknowledged_; });
    return std::exchange(is_acknowledged_, false);
  }

  [[nodiscard]] bool is_live(const std::string& topic) const {
    return !options_.live_filter.empty() && matches(options_.live_filter, topic);
  }

  void add(Message message) {
    if (is_live(message.topic)) message.published_retained = std::exchange(message.retained, false);
    batch_bytes_ += message.payload.size();
    if (message.is_expendable) return handlers_.expendable(std::move(message));
    batch_.push_back(std::move(message));
  }

  const MqttOptions options_;
  const Handlers handlers_;
  const int wakeup_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::vector<Message> batch_;  // These two belong to the thread.
  std::size_t batch_bytes_ = 0;
  std::mutex mutex_;  // Guards the next six.
  std::condition_variable_any acknowledged_;
  bool is_acknowledged_ = false;
  bool is_connected_ = false;
  std::vector<std::pair<std::string, Request>> requests_;
  std::vector<Message> outgoing_;
  std::size_t outgoing_bytes_ = 0;
  std::jthread thread_;
};

}  // namespace

std::unique_ptr<Session> open_mqtt_session(MqttOptions options, Session::Handlers handlers) {
  return std::make_unique<MqttSession>(std::move(options), std::move(handlers));
}

}  // namespace hyps::bus
