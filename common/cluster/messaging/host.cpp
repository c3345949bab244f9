#include "common/cluster/messaging/host.hpp"

#include <utility>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/version.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::bus {

Host::Host(HostOptions options, std::unique_ptr<Bus> bus)
    : options_(std::move(options)),
      inbox_(options_.from_hub, options_.arriving, [this](News news) { take(std::move(news)); }),
      loop_(options_.max_waiting),
      bus_(std::move(bus)) {}

void Host::run(Handlers handlers, const std::atomic<bool>& stopped) {
  handlers_ = std::move(handlers);
  connect();
  const auto tick = [this] {
    bus_->tick();
    inbox_.drop_silent(runtime::now().steady);
    handlers_.tick();
  };
  const auto close = [this](bool is_orderly) {
    loop_.stop();
    publish_status(kOffline, is_orderly);
    bus_->stop(options_.goodbye_ms);
  };
  try {
    loop_.run({[](const Work& work) { work(); }, handlers_.end_round, tick}, options_.tick,
              stopped);
  } catch (...) {
    close(/*is_orderly=*/false);
    throw;
  }
  close(/*is_orderly=*/true);
}

void Host::connect() {
  bus::Handlers from_bus;
  from_bus.message = [this](Message message) {
    received_ += message.payload.size();
    post([this, message = std::move(message)]() mutable {
      if (handlers_.intercept(message)) return;
      inbox_.take(std::move(message), runtime::now().steady);
    });
  };
  from_bus.connected = [this] {
    post([this] {
      publish_status(kOnline);
      handlers_.connected();
    });
  };
  from_bus.disconnected = [this](const std::string&) {
    post([this] {
      inbox_.drop_all();
      handlers_.disconnected();
    });
  };
  bus_->start(std::move(from_bus));
}

void Host::take(News news) {
  const auto* status = std::get_if<PeerStatus>(&news);
  if (status != nullptr && status->peer.role == Role::hub) return handlers_.hub(*status);
  handlers_.news(std::move(news));
}

void Host::publish_status(const char* status, bool is_orderly_stop) {
  if (options_.status_topic.empty()) return;
  Message message;
  message.topic = options_.status_topic;
  message.payload = Blob::copy_of(std::string_view(status));
  message.retained = true;
  message.properties = {{kProcessProperty, this_process()},
                        {kProtocolProperty, std::to_string(protocol::kProtocolVersion)}};
  if (is_orderly_stop) message.properties.emplace_back(kStoppedProperty, "1");
  (void)publish(std::move(message));
}

Status Host::publish(Message message) {
  const std::size_t bytes = message.payload.size();
  Status status = bus_->publish(std::move(message));
  if (status.ok()) {
    sent_ += bytes;
  } else {
    runtime::log_warn("publish.refused", {{"error", status.error().message}});
  }
  return status;
}

Status Host::send(std::string topic, Source source) {
  return bus_->send(std::move(topic), [this, source = std::move(source)](std::size_t bytes) {
    std::optional<Blob> frame = source(bytes);
    if (frame) sent_ += frame->size();
    return frame;
  });
}

}  // namespace hyps::bus
