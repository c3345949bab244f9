#include "common/cluster/security/hub_side.hpp"

#include <utility>

namespace hyps::seal {

namespace {

// Of a release that did not say kinds, certificates are told apart by their names alone.
bool is_held_by(const Holder& found, const Holder& expected) {
  const bool is_any_kind = found.kind.empty() || expected.kind.empty();
  return found.name == expected.name && (is_any_kind || found.kind == expected.kind);
}

}  // namespace

HubSide::Taken HubSide::take(const Partner& from, const std::string& topic, const Blob& packet) {
  if (const auto greeting = greeting_in(packet.text())) return take_greeting(from, *greeting);
  if (!is_sealed(packet.text())) return take_unsealed(from, packet);
  const auto id = channel_of(packet.text());
  if (!id) return {.problem = "the packet is truncated"};
  const auto channel = find(from.address, *id);
  if (channel == nullptr) return {.answer = packed({*id, Greeting::Step::unknown})};
  auto message = channel->open(topic, packet);
  if (!message.ok()) return {.problem = message.error().message};
  Taken taken{.message = std::move(*message), .is_from_operator = is_operator(from.address)};
  // This makes a peer of any release start a new handshake.
  if (channel->records() >= rekey_after_) taken.answer = packed({*id, Greeting::Step::unknown});
  return taken;
}

bool HubSide::is_operator(const std::string& address) {
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(address);
  return line != lines_.end() && line->second.is_operator;
}

HubSide::Taken HubSide::take_unsealed(const Partner& from, const Blob& packet) {
  if (must_seal(from)) {
    return {.problem =
                "the peer does not use end-to-end encryption, but broker_sealing is required"};
  }
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(from.address);
  if (line == lines_.end()) return {.message = packet};
  if (!line->second.is_gone)
    return {.problem = "an unencrypted packet claims to come from this peer"};
  lines_.erase(line);
  return {.message = packet, .problem = "the peer stopped using end-to-end encryption"};
}

HubSide::Taken HubSide::take_greeting(const Partner& from, const Greeting& greeting) {
  const auto refuse = [&](const Error& why) -> Taken {
    begun_.erase(from.address);
    return {.answer = packed({greeting.channel, Greeting::Step::refused, why.message}),
            .problem = why.message};
  };
  if (greeting.step == Greeting::Step::hello) {
    if (begun_.size() >= kMostBegun) begun_.erase(begun_.begin());
    Begun& begun = begun_[from.address];
    begun = {greeting.channel, std::make_unique<Handshake>(own_, Handshake::Side::answers)};
    auto bytes = begun.handshake->step(greeting.data);
    if (!bytes.ok()) return refuse(bytes.error());
    return {.answer = packed({greeting.channel, Greeting::Step::answer, std::move(*bytes)})};
  }
  const auto begun = begun_.find(from.address);
  const bool goes_on = greeting.step == Greeting::Step::finish && begun != begun_.end() &&
                       begun->second.channel == greeting.channel;
  if (!goes_on) return {};  // it came late, or twice
  auto channel = finish(from.holder, greeting, begun->second);
  if (!channel.ok()) return refuse(channel.error());
  const bool is_operator = is_a("operator", begun->second.handshake->other());
  begun_.erase(begun);
  return keep(from, std::move(*channel), is_operator);
}

Result<std::shared_ptr<Channel>> HubSide::finish(const Holder& expected, const Greeting& greeting,
                                                 const Begun& begun) {
  HYPS_CHECK(begun.handshake->step(greeting.data));
  if (!begun.handshake->is_done()) return Error{ErrorKind::unsupported, "incomplete handshake"};
  const Holder found = begun.handshake->other();
  if (!is_held_by(found, expected)) {
    return Error{ErrorKind::unsupported, "the peer's certificate belongs to " + found.kind + " " +
                                             found.name + ", not to " + expected.kind + " " +
                                             expected.name};
  }
  return begun.handshake->channel(greeting.channel);
}

HubSide::Taken HubSide::keep(const Partner& partner, std::shared_ptr<Channel> channel,
                             bool is_operator) {
  const std::lock_guard lock(mutex_);
  if (partner.holder.kind.empty()) people_.push_back(partner.address);
  if (people_.size() > kMostPeople) {
    lines_.erase(people_.front());  // who is there still is told that its channel is not known
    people_.pop_front();
  }
  Line& line = lines_[partner.address];
  line = {std::move(channel), std::move(line.now), /*is_gone=*/false, is_operator};
  // The first packet of the channel tells the other end that it stands.
  return {.answer = line.now->seal(Lane::pulse, partner.address + "/in", {})};
}

std::shared_ptr<Channel> HubSide::find(const std::string& address, std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(address);
  if (line == lines_.end()) return nullptr;
  for (const auto& channel : {line->second.now, line->second.before}) {
    if (channel != nullptr && channel->id() == id) return channel;
  }
  return nullptr;
}

std::optional<Blob> HubSide::seal(Lane lane, const Partner& to, const std::string& topic,
                                  const Blob& message) {
  std::shared_ptr<Channel> channel;
  {
    const std::lock_guard lock(mutex_);
    if (const auto line = lines_.find(to.address); line != lines_.end()) channel = line->second.now;
  }
  if (channel != nullptr) return channel->seal(lane, topic, message);
  return must_seal(to) ? std::nullopt : std::optional(message);
}

void HubSide::left(const std::string& address) {
  const std::lock_guard lock(mutex_);
  if (const auto line = lines_.find(address); line != lines_.end()) line->second.is_gone = true;
}

}  // namespace hyps::seal
