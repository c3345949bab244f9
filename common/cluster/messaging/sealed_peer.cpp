// What a service says to the hub and hears of it, sealed.
#include <map>
#include <mutex>
#include <utility>

#include "common/cluster/messaging/sealed.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::bus {

namespace {

using seal::Lane;
using seal::PeerSide;

Milliseconds now() { return runtime::now().steady; }

class SealedPeerBus : public Bus {
 public:
  SealedPeerBus(std::unique_ptr<Bus> bus, std::shared_ptr<PeerSide> side, const Peer& self,
                Report report)
      : side_(std::move(side)),
        report_(std::move(report)),
        outbox_(outbox(self)),
        address_(outbox_.substr(0, outbox_.rfind('/') + 1)),
        bus_(std::move(bus)) {}

  Status publish(Message message) override {
    if (message.topic != outbox_) return bus_->publish(std::move(message));
    // They are numbered in the order in which they leave.
    const std::lock_guard lock(control_);
    auto packet = side_->seal(Lane::control, outbox_, message.payload);
    if (!packet) {  // nobody would hear it
      if (message.settled) message.settled();
      return {};
    }
    message.payload = std::move(*packet);
    message.is_expendable = false;  // It could overtake the others.
    return bus_->publish(std::move(message));
  }

  Status send(std::string topic, Source source) override {
    if (topic != outbox_) return bus_->send(std::move(topic), std::move(source));
    return bus_->send(std::move(topic),
                      [side = side_, outbox = outbox_,
                       source = std::move(source)](std::size_t bytes) -> std::optional<Blob> {
                        auto frame = source(bytes);
                        if (!frame || frame->empty()) return frame;
                        return side->seal(Lane::bulk, outbox, *frame);
                      });
  }

  void wake() override { bus_->wake(); }
  LinkRates link_rates() const override { return bus_->link_rates(); }
  void subscribe(std::string filter) override { bus_->subscribe(std::move(filter)); }
  void stop(int ms) override { bus_->stop(ms); }

  void tick() override {
    // Whoever has it may wait for room in the queue of this very thread.
    const std::unique_lock lock(events_, std::try_to_lock);
    if (lock.owns_lock()) perform(side_->tick(now()));
  }

  void start(Handlers handlers) override {
    handlers_ = std::move(handlers);
    bus_->start({.message = [this](Message message) { take(std::move(message)); },
                 .connected =
                     [this] {
                       const std::lock_guard lock(events_);
                       perform(side_->connected(now()));
                     },
                 .disconnected = [this](std::string reason) { lose(std::move(reason)); }});
  }

 private:
  void take(Message message) {
    const std::lock_guard lock(events_);
    const auto status = parse_status_topic(message.topic);
    if (status && status->service == service_of(Role::hub)) return take_status(message);
    if (!message.topic.starts_with(address_)) return handlers_.message(std::move(message));
    auto effects = side_->take(message.topic, message.payload, now());
    message.payload = std::exchange(effects.message, std::nullopt).value_or(Blob());
    perform(std::move(effects));
    if (!message.payload.empty()) handlers_.message(std::move(message));
  }

  // That a hub has come is told when it can be spoken to. For moments there may be two.
  void take_status(const Message& message) {
    if (message.payload.empty()) return;  // The retained message was deleted.
    if (message.payload.text() == kOnline) {
      online_[message.topic] = message;
      return speak_to(message);
    }
    online_.erase(message.topic);
    side_->hub_left();
    handlers_.message(message);
    if (!online_.empty()) speak_to(online_.begin()->second);
  }

  void speak_to(const Message& hub) {
    hub_ = hub;
    perform(side_->hub_came(!hub.property(kSeals).empty(), now()));
  }

  void lose(std::string reason) {
    const std::lock_guard lock(events_);
    side_->disconnected();
    online_.clear();
    if (std::exchange(is_told_, false)) handlers_.disconnected(std::move(reason));
  }

  void perform(PeerSide::Effects effects) {
    if (!effects.problem.empty()) {
      report_(effects.is_refused ? "seal.refused" : "seal.missing",
              {{"from", "hub"}, {"reason", effects.problem}});
    }
    if (effects.send) {
      (void)bus_->publish({.topic = outbox_, .payload = std::move(*effects.send)});
    }
    if (!effects.is_open) return;
    const bool is_new = !std::exchange(is_told_, true);
    if (is_new) handlers_.connected();
    // To who has just been told that it is connected, the hub was there before.
    hub_.retained = is_new;
    handlers_.message(hub_);
  }

  const std::shared_ptr<PeerSide> side_;
  const Report report_;
  const std::string outbox_;
  const std::string address_;  // what all topics begin with on which the hub speaks to us
  std::mutex control_;
  std::mutex events_;  // held while the service is told; never by who publishes
  Handlers handlers_;
  bool is_told_ = false;                   // that it is connected
  std::map<std::string, Message> online_;  // what hubs that are there have said, by its topic
  Message hub_;                            // of them, the one that is spoken to
  std::unique_ptr<Bus> bus_;               // last: its threads call us
};

class SealedPeerPulse : public Pulse {
 public:
  SealedPeerPulse(std::unique_ptr<Pulse> pulse, std::shared_ptr<PeerSide> side)
      : side_(std::move(side)), pulse_(std::move(pulse)) {}

  void start(std::string filter, Handler handler) override {
    pulse_->start(std::move(filter), std::move(handler));
  }
  bool send(const std::string& topic, const Blob& payload) override {
    const auto packet = side_->seal(Lane::pulse, topic, payload);
    return packet && pulse_->send(topic, *packet);
  }

 private:
  const std::shared_ptr<PeerSide> side_;
  std::unique_ptr<Pulse> pulse_;
};

}  // namespace

std::unique_ptr<Bus> sealed(std::unique_ptr<Bus> bus, std::shared_ptr<PeerSide> side,
                            const Peer& self, Report report) {
  return std::make_unique<SealedPeerBus>(std::move(bus), std::move(side), self, std::move(report));
}

std::unique_ptr<Pulse> sealed(std::unique_ptr<Pulse> pulse, std::shared_ptr<PeerSide> side) {
  return std::make_unique<SealedPeerPulse>(std::move(pulse), std::move(side));
}

}  // namespace hyps::bus
