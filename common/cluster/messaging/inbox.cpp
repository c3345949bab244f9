#include "common/cluster/messaging/inbox.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/messaging/sealed.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::bus {

namespace {

constexpr std::size_t kMostSubmits = 8;  // of the largest size, at a time

StreamReader no_streams(const Inbox::Bounds& bounds, bool is_hub) {
  return {bounds.tensor_bytes, bounds.all_bytes, StreamReader::Digests::compute,
          /*keeps_pieces=*/is_hub};
}

// A Submit is a frame, whose own checksum covers the assembled stream.
StreamReader no_submits() {
  return {protocol::kMaxFrameBytes, kMostSubmits * protocol::kMaxFrameBytes,
          StreamReader::Digests::skip};
}

// The worker may have sent a property of the same name, so any one counts.
bool has_property(const Message& packet, const char* name) {
  return std::ranges::any_of(packet.properties, [&](const auto& one) { return one.first == name; });
}

// Returns false if the certificate rules out the whole Hello.
bool restrict_to_certificate(protocol::WorkerInfo& info, const Message& packet) {
  const bool is_accelerator = info.isa == protocol::kAcceleratorIsa;
  if (!has_property(packet, kOpenZoneOnly))
    return is_accelerator || !has_property(packet, kAcceleratorOnly);
  info.safe_zone = false;
  return !is_accelerator;
}

}  // namespace

int announced_protocol(const Message& status) {
  const std::string text = status.property(kProtocolProperty);
  int version = protocol::kFirstProtocolVersion;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return version;
}

Inbox::Inbox(std::string from_hub, Bounds bounds, std::function<void(News)> take)
    : from_hub_(std::move(from_hub)),
      bounds_(bounds),
      take_(std::move(take)),
      streams_(no_streams(bounds_, from_hub_.empty())),
      submits_(no_submits()) {}

void Inbox::take(Message message, Milliseconds now) {
  if (message.topic == from_hub_) {
    take_packet(kHub, message, now);
  } else if (const auto peer = peer_of_outbox(message.topic)) {
    if (peer->role == Role::client && message.payload.text().starts_with('{') &&
        !message.response_topic.empty())
      return take_query(std::move(message));
    take_packet(*peer, message, now);
  } else if (const auto input = parse_input_topic(message.topic)) {
    take_input(*input, std::move(message));
  } else if (message.topic == kQueries) {
    take_query(std::move(message));
  } else if (message.retained && message.topic.ends_with("/switch")) {
    take_(FrameDropped{message.topic, "a retained command would undo later changes"});
  } else if (!is_ours(message.topic) || message.topic.starts_with("hyps/gateway/") ||
             matches("hyps/camera/+/switch", message.topic)) {
    take_(ForeignMessage{std::move(message.topic), std::move(message.payload)});
  } else if (const auto status = parse_status_topic(message.topic)) {
    take_status(*status, message);
  } else {
    take_(FrameDropped{message.topic, "unknown topic"});
  }
}

void Inbox::take_packet(const Peer& peer, const Message& packet, Milliseconds now) {
  unpack(packet.payload, [&](Result<protocol::Message> message) {
    if (!message.ok() && message.error().kind == ErrorKind::unsupported &&
        protocol_of(packet.payload) != protocol::kProtocolVersion)
      return take_(OtherProtocol{peer, protocol_of(packet.payload)});
    if (!message.ok()) return take_(FrameDropped{to_string(peer), message.error().message});
    if (const auto* chunk = std::get_if<protocol::Chunk>(&*message)) {
      return take_chunk(peer, *chunk, now);
    }
    auto* hello = std::get_if<protocol::Hello>(&*message);
    if (hello != nullptr && !restrict_to_certificate(hello->info, packet))
      return take_(FrameDropped{to_string(peer), "its certificate is for another kind of worker"});
    take_(FromPeer{peer, std::move(message).value(), packet.is_from_operator});
  });
}

void Inbox::take_chunk(const Peer& peer, const protocol::Chunk& chunk, Milliseconds now) {
  if (peer.role == Role::client) return take_part_of_submit(peer, chunk, now);
  if (peer.role != Role::worker && peer.role != Role::hub) {
    return take_(FrameDropped{to_string(peer), "only workers send feature maps"});
  }
  const TensorComing coming{peer,         chunk.stream, chunk.task,  chunk.epoch,
                            chunk.tensor, chunk.total,  chunk.offset};
  // Of a result that is one chunk the hub hears that it comes, too: it can travel on like others.
  const bool is_whole = chunk.offset == 0 && chunk.size() == chunk.total;
  const bool is_large = chunk.total > kSmallTensorBytes;
  if (peer.role == Role::worker && is_whole && is_large && find(peer, chunk.stream) == nullptr &&
      streams_.open(to_string(peer), chunk, now).ok()) {
    take_(coming);
  }
  auto arrival = streams_.accept(to_string(peer), chunk, now);
  if (arrival.ok() && *arrival) return take_(TensorArrived{peer, std::move(**arrival)});
  if (!arrival.ok()) return take_(TensorLost{coming, arrival.error()});
  // Else it is late, and what it belongs to has ended.
  if (find(peer, chunk.stream) != nullptr) take_(coming);
}

void Inbox::take_part_of_submit(const Peer& peer, const protocol::Chunk& chunk, Milliseconds now) {
  const auto drop = [&](const std::string& why) { take_(FrameDropped{to_string(peer), why}); };
  const auto arrival = submits_.accept(to_string(peer), chunk, now);
  if (!arrival.ok()) return drop(arrival.error().message);
  if (!*arrival) return;
  const auto message = protocol::decode((*arrival)->data);
  if (!message.ok()) return drop(message.error().message);
  const auto* submit = std::get_if<protocol::Submit>(&*message);
  if (submit == nullptr) return drop("a client's chunks must contain a Submit message");
  UserInput input{submit->model,        submit->picture,  submit->job.text,
                  submit->answer_topic, submit->job.text, submit->source,
                  submit->keep,         submit->name,     user_of(peer)};
  input.durability = submit->durability;
  input.is_discoverable = submit->discoverable;
  take_(std::move(input));
}

void Inbox::take_input(const InputTopic& to, Message message) {
  // It would come again at each connection.
  if (message.retained) return take_(FrameDropped{message.topic, "inputs must not be retained"});
  if (auto after = message.property("results-after"); !after.empty() && message.payload.empty()) {
    return take_(UserQuery{{},
                           std::move(message.response_topic),
                           std::move(message.correlation),
                           HistoryRequest{to.model, std::move(after)}});
  }
  UserInput input;
  input.model = to.model;
  input.job_id = message.property("job-id");
  input.source = message.property("source");
  if (input.source.empty() || to.source.find('/') != std::string::npos) input.source = to.source;
  // The broker's plugin appends the property, after any that the sender has made up.
  for (const auto& [key, value] : message.properties) {
    if (key == kSenderProperty) input.user = value;
  }
  input.is_retained = message.published_retained;
  input.keep = message.property("keep");
  input.name = message.property("name");
  input.durability = message.property("durability");
  input.outputs = message.property("outputs");
  input.begins_stream = message.property("load") == "stream";
  input.payload = std::move(message.payload);
  input.response_topic = std::move(message.response_topic);
  input.correlation = std::move(message.correlation);
  take_(std::move(input));
}

void Inbox::take_query(Message message) {
  if (message.retained) return take_(FrameDropped{kQueries, "queries must not be retained"});
  const bool is_public = std::ranges::any_of(
      message.properties, [](const auto& one) { return one.first == kPublicProperty; });
  take_(UserQuery{std::move(message.payload),
                  std::move(message.response_topic),
                  std::move(message.correlation),
                  {},
                  message.topic != kQueries && !is_public,
                  is_public});
}

// A service's last will counts only if it is from the process that has last said "online".
bool Inbox::is_outdated(const Peer& peer, const Message& status) {
  constexpr std::size_t kMaxServices = 4096;
  const std::string process = status.property(kProcessProperty);
  const bool is_online = status.payload.text() == kOnline;
  const auto known = processes_.find(peer);
  if (!is_online && known != processes_.end() && known->second != process) return true;
  processes_.erase(peer);
  if (is_online && !process.empty() && processes_.size() < kMaxServices) processes_[peer] = process;
  return false;
}

void Inbox::take_status(const StatusTopic& of, const Message& message) {
  if (message.payload.empty()) return;  // The retained message was deleted, which stops no service.
  const bool online = message.payload.text() == kOnline;
  for (const Role role : {Role::hub, Role::worker, Role::manager, Role::voter}) {
    if (of.service != service_of(role)) continue;
    if (role != Role::hub && is_outdated({role, of.id}, message)) return;
    // A worker that is gone, or another hub than the one that was there, sends no chunk more.
    const bool came_up = online && !message.retained;
    if (role == Role::hub && came_up) streams_.drop_sender(to_string(kHub));
    if (role == Role::worker && !online) streams_.drop_sender(to_string(Peer{role, of.id}));
    take_(PeerStatus{{role, of.id},
                     online,
                     message.retained,
                     !message.property(kStoppedProperty).empty(),
                     announced_protocol(message)});
  }
}

void Inbox::drop_silent(Milliseconds now) {
  const Error error{ErrorKind::disconnected, "the stream timed out"};
  for (const Arrival& lost : streams_.expire(now, bounds_.silence)) {
    TensorComing tensor{Peer(), lost.stream, lost.task, lost.epoch, lost.tensor};
    take_(TensorLost{std::move(tensor), error});
  }
  submits_.expire(now, bounds_.silence);  // the client asks again
}

void Inbox::drop_all() {
  streams_ = no_streams(bounds_, from_hub_.empty());
  submits_ = no_submits();
  processes_.clear();
}

}  // namespace hyps::bus
