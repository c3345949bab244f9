// What the hub says and hears, sealed.
#include <mutex>
#include <utility>

#include "common/cluster/messaging/sealed.hpp"

namespace hyps::bus {

namespace {

using seal::HubSide;
using seal::Lane;
using seal::Partner;

std::string address_of(const std::string& topic) { return topic.substr(0, topic.rfind('/')); }

// Whose topic it is: "hyps/w/w1/in", "hyps/c/operator/3f2a/answer". nullopt: nobody's in
// particular, or of somebody who has no name and so no certificate.
std::optional<Partner> partner_of(const std::string& topic) {
  const std::string address = address_of(topic);
  const auto peer = peer_of_outbox(address + "/out");
  if (!peer) return std::nullopt;
  if (peer->role != Role::client) return Partner{address, {peer->id, service_of(peer->role)}};
  const std::string user = user_of(*peer);
  return user.empty() ? std::nullopt : std::optional(Partner{address, {user, {}}});
}

Error not_sealed(const std::string& topic) {
  return {ErrorKind::unsupported, topic + ": the peer does not use end-to-end encryption"};
}

void tell(const Report& report, const std::string& from, const HubSide::Taken& taken) {
  if (taken.problem.empty()) return;
  report("seal.refused", {{"from", from}, {"reason", taken.problem}});
}

class SealedHubBus : public Bus {
 public:
  SealedHubBus(std::unique_ptr<Bus> bus, std::shared_ptr<HubSide> side, Report report)
      : side_(std::move(side)), report_(std::move(report)), bus_(std::move(bus)) {}

  Status publish(Message message) override {
    const auto status = parse_status_topic(message.topic);
    if (status && message.payload.text() == kOnline) message.properties.emplace_back(kSeals, "1");
    const auto to = partner_of(message.topic);
    if (!to) return bus_->publish(std::move(message));
    // They are numbered in the order in which they leave.
    const std::lock_guard lock(control_);
    auto packet = side_->seal(Lane::control, *to, message.topic, message.payload);
    if (!packet) return not_sealed(message.topic);
    message.payload = std::move(*packet);
    message.is_expendable = false;  // It could overtake the others.
    return bus_->publish(std::move(message));
  }

  Status send(std::string topic, Source source) override {
    const auto to = partner_of(topic);
    if (!to) return bus_->send(std::move(topic), std::move(source));
    const auto seal = [side = side_, to = *to, topic,
                       source = std::move(source)](std::size_t bytes) -> std::optional<Blob> {
      auto frame = source(bytes);
      if (!frame || frame->empty()) return frame;
      return side->seal(Lane::bulk, to, topic, *frame);
    };
    return bus_->send(topic, seal);
  }

  void wake() override { bus_->wake(); }
  LinkRates link_rates() const override { return bus_->link_rates(); }
  void subscribe(std::string filter) override { bus_->subscribe(std::move(filter)); }
  void stop(int ms) override { bus_->stop(ms); }

  void start(Handlers handlers) override {
    handlers.message = [this, take = std::move(handlers.message)](Message message) {
      if (open(message)) take(std::move(message));
    };
    bus_->start(std::move(handlers));
  }

 private:
  // False: it is not for the hub.
  bool open(Message& message) {
    if (const auto status = parse_status_topic(message.topic)) {
      if (message.payload.text() == kOffline) note_gone(*status);
      return true;
    }
    const auto from = partner_of(message.topic);
    if (!from) return true;
    auto taken = side_->take(*from, message.topic, message.payload);
    tell(report_, message.topic, taken);
    if (taken.answer) {
      (void)bus_->publish({.topic = from->address + "/in", .payload = std::move(*taken.answer)});
    }
    if (!taken.message) return false;
    message.payload = std::move(*taken.message);
    message.is_from_operator = taken.is_from_operator;
    if (taken.restriction == seal::Restriction::open_zone)
      message.properties.emplace_back(kOpenZoneOnly, "1");
    if (taken.restriction == seal::Restriction::accelerator)
      message.properties.emplace_back(kAcceleratorOnly, "1");
    return true;
  }

  void note_gone(const StatusTopic& of) {
    if (of.service == service_of(Role::worker))
      side_->left(address_of(inbox({Role::worker, of.id})));
  }

  const std::shared_ptr<HubSide> side_;
  const Report report_;
  std::mutex control_;
  std::unique_ptr<Bus> bus_;  // last: its threads call us
};

class SealedHubPulse : public Pulse {
 public:
  SealedHubPulse(std::unique_ptr<Pulse> pulse, std::shared_ptr<HubSide> side, Report report)
      : side_(std::move(side)), report_(std::move(report)), pulse_(std::move(pulse)) {}

  void start(std::string filter, Handler handler) override {
    const auto take = [this, handler = std::move(handler)](const std::string& topic,
                                                           const Blob& packet) {
      const auto from = partner_of(topic);
      if (!from || seal::greeting_in(packet.text())) return;
      auto taken = side_->take(*from, topic, packet);
      tell(report_, topic, taken);
      if (taken.message) handler(topic, std::move(*taken.message));
    };
    pulse_->start(std::move(filter), take);
  }
  bool send(const std::string& topic, const Blob& payload) override {
    return pulse_->send(topic, payload);
  }

 private:
  const std::shared_ptr<HubSide> side_;
  const Report report_;
  std::unique_ptr<Pulse> pulse_;
};

}  // namespace

std::unique_ptr<Bus> sealed(std::unique_ptr<Bus> bus, std::shared_ptr<HubSide> side,
                            Report report) {
  return std::make_unique<SealedHubBus>(std::move(bus), std::move(side), std::move(report));
}

std::unique_ptr<Pulse> sealed(std::unique_ptr<Pulse> pulse, std::shared_ptr<HubSide> side,
                              Report report) {
  return std::make_unique<SealedHubPulse>(std::move(pulse), std::move(side), std::move(report));
}

}  // namespace hyps::bus
