#include "common/cluster/security/peer_side.hpp"

#include <utility>

#include "common/base/random.hpp"

namespace hyps::seal {

namespace {

PeerSide::Effects refused(std::string why) {
  return {.problem = std::move(why), .is_refused = true};
}

}  // namespace

PeerSide::Effects PeerSide::connected(Milliseconds now) {
  is_connected_ = true;
  return begin(now);
}

void PeerSide::disconnected() {
  is_connected_ = false;
  hub_left();
}

PeerSide::Effects PeerSide::hub_came(bool seals, Milliseconds now) {
  hub_ = seals ? Hub::seals : Hub::does_not_seal;
  return begin(now);
}

void PeerSide::hub_left() {
  hub_ = Hub::none;
  state_ = State::away;
  handshake_.reset();
}

PeerSide::Effects PeerSide::tick(Milliseconds now) {
  const bool needs_keys =
      state_ != State::open || (channel_ != nullptr && channel_->records() >= rekey_after_);
  return needs_keys && now - since_ >= kPatience ? begin(now) : Effects();
}

PeerSide::Effects PeerSide::begin(Milliseconds now) {
  since_ = now;
  if (!is_connected_ || hub_ == Hub::none) return {};
  if (hub_ == Hub::does_not_seal) return go_unsealed();
  state_ = State::greeting;
  id_ = random_number();
  made_.reset();
  handshake_ = std::make_unique<Handshake>(own_, Handshake::Side::begins);
  auto hello = handshake_->step({});
  if (!hello.ok()) return give_up(hello.error().message);
  return {.send = packed({id_, Greeting::Step::hello, std::move(*hello)})};
}

// The next tick after kPatience tries again.
PeerSide::Effects PeerSide::give_up(const std::string& why) {
  handshake_.reset();
  state_ = State::away;
  return {.problem = why + ", so nothing is sent to the hub"};
}

PeerSide::Effects PeerSide::go_unsealed() {
  const std::string why = "the hub does not use end-to-end encryption";
  if (required_) return give_up(why + ", but broker_sealing is required");
  handshake_.reset();
  state_ = State::open;
  const std::lock_guard lock(mutex_);
  is_unsealed_ = true;
  channel_.reset();
  return {.is_open = true, .problem = why};
}

PeerSide::Effects PeerSide::take(const std::string& topic, const Blob& packet, Milliseconds now) {
  if (const auto greeting = greeting_in(packet.text())) return take_greeting(*greeting, now);
  if (!is_sealed(packet.text())) {
    if (is_unsealed_) return {.message = packet};
    return refused("an unencrypted packet claims to come from the hub");
  }
  const auto id = channel_of(packet.text());
  for (const auto& channel : {made_, channel_, before_}) {
    if (channel == nullptr || channel->id() != id) continue;
    auto message = channel->open(topic, packet);
    if (!message.ok()) return refused(message.error().message);
    Effects effects = channel == made_ ? open_with(std::move(made_)) : Effects();
    if (!message->empty()) effects.message = std::move(*message);
    return effects;
  }
  return {};  // for the process that was here before
}

PeerSide::Effects PeerSide::open_with(std::shared_ptr<Channel> channel) {
  state_ = State::open;
  const std::lock_guard lock(mutex_);
  before_ = std::exchange(channel_, std::move(channel));
  is_unsealed_ = false;
  return {.is_open = true};
}

PeerSide::Effects PeerSide::take_greeting(const Greeting& greeting, Milliseconds now) {
  // A hub that came anew, and has not said so yet.
  if (greeting.step == Greeting::Step::unknown) {
    const bool is_ours = channel_ != nullptr && channel_->id() == greeting.channel;
    return is_ours && state_ == State::open ? begin(now) : Effects();
  }
  if (state_ != State::greeting || greeting.channel != id_) return {};
  if (greeting.step == Greeting::Step::refused) {
    return give_up("the hub rejected this service's certificate: " + greeting.data);
  }
  const bool goes_on = greeting.step == Greeting::Step::answer && handshake_ != nullptr;
  return goes_on ? answer(greeting) : Effects();
}

PeerSide::Effects PeerSide::answer(const Greeting& greeting) {
  auto last = handshake_->step(greeting.data);
  if (!last.ok()) return give_up(last.error().message);
  if (!handshake_->is_done()) return {};
  const Holder other = handshake_->other();
  if (!is_a("hub", other)) {
    return give_up("expected a hub's certificate, but it belongs to " + other.kind + " " +
                   other.name);
  }
  auto channel = handshake_->channel(id_);
  if (!channel.ok()) return give_up(channel.error().message);
  made_ = std::move(*channel);
  handshake_.reset();
  return {.send = packed({id_, Greeting::Step::finish, std::move(*last)})};
}

std::optional<Blob> PeerSide::seal(Lane lane, const std::string& topic, const Blob& message) {
  std::shared_ptr<Channel> channel;
  {
    const std::lock_guard lock(mutex_);
    if (is_unsealed_) return message;
    channel = channel_;
  }
  if (channel == nullptr) return std::nullopt;
  return channel->seal(lane, topic, message);
}

}  // namespace hyps::seal
