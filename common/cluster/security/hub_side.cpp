#include "common/cluster/security/hub_side.hpp"

#include <utility>

namespace hyps::seal {

namespace {

// Of a release that did not say kinds, certificates are told apart by their names alone.
bool is_held_by(const Holder& found, const Holder& expected) {
  const bool is_any_kind = found.kind.empty() || expected.kind.empty();
  const std::string kind = found.kind == kOpenWorker ? "worker" : found.kind;
  return found.name == expected.name && (is_any_kind || kind == expected.kind);
}

bool is_service(const Partner& partner) { return !partner.holder.kind.empty(); }

Restriction restriction_of(const Holder& found, const Holder& expected) {
  if (found.kind == kOpenWorker) return Restriction::open_zone;
  return found.name == expected.name ? Restriction::none : Restriction::accelerator;
}

}  // namespace

HubSide::Taken HubSide::take(const Partner& from, const std::string& topic, const Blob& packet) {
  if (const auto greeting = greeting_in(packet.text())) return take_greeting(from, *greeting);
  if (!is_sealed(packet.text())) return take_unsealed(from, packet);
  const auto id = channel_of(packet.text());
  if (!id) return {.problem = "the packet is truncated"};
  const auto [channel, holder] = find(from.address, *id);
  if (channel == nullptr) return {.answer = packed({*id, Greeting::Step::unknown})};
  auto message = channel->open(topic, packet);
  if (!message.ok()) return {.problem = message.error().message};
  Taken taken{.message = std::move(*message),
              .is_from_operator = is_a("operator", holder),
              .restriction = restriction_of(holder, from.holder)};
  // This makes the peer start a new handshake.
  if (channel->records() >= rekey_after_) taken.answer = packed({*id, Greeting::Step::unknown});
  return taken;
}

HubSide::Taken HubSide::take_unsealed(const Partner& from, const Blob& packet) {
  if (is_service(from))
    return {.problem = "a service needs end-to-end encryption; do not turn its broker_sealing off"};
  const std::lock_guard lock(mutex_);
  if (!lines_.contains(from.address)) return {.message = packet};
  return {.problem = "an unencrypted packet claims to come from this peer"};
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
  auto channel = finish(from, greeting, begun->second);
  if (!channel.ok()) return refuse(channel.error());
  Holder holder = begun->second.handshake->other();
  begun_.erase(begun);
  return keep(from, std::move(*channel), std::move(holder));
}

// A host cannot displace a worker that has its own certificate.
bool HubSide::may_host(const Partner& accelerator, const Holder& host) {
  if (accelerator.holder.kind != "worker" || host.kind != "worker") return false;
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(accelerator.address);
  return line == lines_.end() || line->second.is_gone ||
         line->second.holder.name != accelerator.holder.name;
}

Result<std::shared_ptr<Channel>> HubSide::finish(const Partner& from, const Greeting& greeting,
                                                 const Begun& begun) {
  HYPS_CHECK(begun.handshake->step(greeting.data));
  if (!begun.handshake->is_done()) return Error{ErrorKind::unsupported, "incomplete handshake"};
  const Holder found = begun.handshake->other();
  const Holder& expected = from.holder;
  if (!is_held_by(found, expected) && !may_host(from, found)) {
    return Error{ErrorKind::unsupported, "the peer's certificate belongs to " + found.kind + " " +
                                             found.name + ", not to " + expected.kind + " " +
                                             expected.name};
  }
  return begun.handshake->channel(greeting.channel);
}

HubSide::Taken HubSide::keep(const Partner& partner, std::shared_ptr<Channel> channel,
                             Holder holder) {
  const std::lock_guard lock(mutex_);
  if (!is_service(partner)) people_.push_back(partner.address);
  if (people_.size() > kMostPeople) {
    lines_.erase(people_.front());  // who is there still is told that its channel is not known
    people_.pop_front();
  }
  Line& line = lines_[partner.address];
  if (line.holder.name != holder.name || line.holder.kind != holder.kind) line.now.reset();
  line = {std::move(channel), std::move(line.now), /*is_gone=*/false, std::move(holder)};
  // The first packet of the channel tells the other end that it stands.
  return {.answer = line.now->seal(Lane::pulse, partner.address + "/in", {})};
}

std::pair<std::shared_ptr<Channel>, Holder> HubSide::find(const std::string& address,
                                                          std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(address);
  if (line == lines_.end()) return {};
  for (const auto& channel : {line->second.now, line->second.before}) {
    if (channel != nullptr && channel->id() == id) return {channel, line->second.holder};
  }
  return {};
}

std::optional<Blob> HubSide::seal(Lane lane, const Partner& to, const std::string& topic,
                                  const Blob& message) {
  std::shared_ptr<Channel> channel;
  {
    const std::lock_guard lock(mutex_);
    if (const auto line = lines_.find(to.address); line != lines_.end()) channel = line->second.now;
  }
  if (channel != nullptr) return channel->seal(lane, topic, message);
  return is_service(to) ? std::nullopt : std::optional(message);
}

void HubSide::left(const std::string& address) {
  const std::lock_guard lock(mutex_);
  if (const auto line = lines_.find(address); line != lines_.end()) line->second.is_gone = true;
}

}  // namespace hyps::seal
