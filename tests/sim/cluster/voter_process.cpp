#include "voter_process.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "describe.hpp"

namespace hyps::sim {

using bus::Role;

namespace {

constexpr Milliseconds kVoterTick{200};

}  // namespace

struct Hear {
  VoterProcess& process;
  void operator()(const bus::FromPeer& e) const { process.step(voter::Received{e.message}); }
  void operator()(const bus::FrameDropped& e) const { process.step(voter::Malformed{e.reason}); }
  void operator()(const bus::PeerStatus& e) const {
    if (e.online && !e.retained) process.step(voter::HubOnline{});
  }
  void operator()(const bus::UserInput&) const {}
  void operator()(const bus::OtherProtocol&) const {}
  void operator()(const bus::UserQuery&) const {}
  void operator()(const bus::ForeignMessage&) const {}
  template <typename Tensor>
  void operator()(const Tensor& e) const {
    process.step(e);
  }
};

VoterProcess::VoterProcess(World& world, Network& network, const std::string& id)
    : Process(world, network, id, kVoterTick) {}

void VoterProcess::on_start() {
  voter::CoreConfig config;
  config.id = name();
  life_ = std::make_shared<Life>(config,
                                 [this](const bus::News& news) { std::visit(Hear{*this}, news); });
  connect();
}

void VoterProcess::on_crash() {
  life_->bus->stop();
  bury(std::exchange(life_, nullptr));
}

void VoterProcess::on_tick() {
  life_->inbox.drop_silent(now().steady);
  step(voter::Tick{});
}

void VoterProcess::connect() {
  ClientBus::Handlers handlers;
  handlers.message = [this](bus::Message message) { take_message(std::move(message)); };
  handlers.connected = [this] {
    say([] { return "is connected"; });
    (void)life_->bus->publish(status_message("voter", name(), bus::kOnline));
    step(voter::Connected{});
  };
  handlers.disconnected = [this] {
    say([] { return "has lost its connection"; });
    life_->inbox.drop_all();
    step(voter::Disconnected{});
  };
  life_->bus = make_bus({bus::inbox({Role::voter, name()}), kHubStatus},
                        status_message("voter", name(), bus::kOffline), std::move(handlers));
  life_->bus->start();
}

void VoterProcess::take_message(bus::Message message) {
  const bool is_ours = message.topic == bus::inbox({Role::voter, name()});
  // Who was slow has handled what came before, first.
  const bool is_idle = slowness_ == Milliseconds(0) && life_->busy_until <= world_.clock.now();
  if (!is_ours || is_idle) {
    return life_->inbox.take(std::move(message), now().steady);
  }
  life_->busy_until = std::max(life_->busy_until, world_.clock.now()) + slowness_;
  later(life_->busy_until - world_.clock.now(),
        [this, message = std::move(message)] { life_->inbox.take(message, now().steady); });
}

void VoterProcess::step(const voter::Event& event) {
  for (const voter::Effect& effect : life_->core.step(event, now())) {
    if (const auto* order = std::get_if<voter::Publish>(&effect)) publish(order->message);
    if (const auto* value = std::get_if<voter::Drop>(&effect)) {
      life_->inbox.drop(bus::kHub, value->stream);
    }
    if (const auto* line = std::get_if<voter::Log>(&effect)) {
      say([&] { return describe(line->event, line->fields); });
    }
  }
}

void VoterProcess::publish(const protocol::Message& message) {
  say([&] { return "→ hub: " + describe(message); });
  (void)life_->bus->publish(
      {bus::outbox({Role::voter, name()}), protocol::encode(message), false, {}, {}, {}});
}

}  // namespace hyps::sim
