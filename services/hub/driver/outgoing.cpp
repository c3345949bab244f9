#include "services/hub/driver/outgoing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "services/hub/api/user_queries.hpp"
#include "services/hub/jobs/results.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMostFrameBytes = std::size_t{16} << 20U;
constexpr Milliseconds kLongestWait{250};
constexpr Milliseconds kLongestFrameWait{1000};  // A worker resends its result after three seconds.

// Clients are given one message a packet.
std::vector<Blob> packets_of(const Peer& peer, std::vector<Blob> frames) {
  if (peer.role == bus::Role::client) return frames;
  return bus::pack(std::move(frames));
}

// Says why the bus has refused a reply or a result, and what to do about it.
Error undeliverable(const char* what, const Error& error) {
  const bool is_too_large = error.kind == ErrorKind::invalid;
  return {error.kind,
          fmt::format("the {} cannot be sent: {}; {}", what, error.message,
                      is_too_large ? "raise the broker's max_packet_size" : "try again")};
}

Blob refusal_of(const protocol::Reply& reply, const Error& error) {
  return protocol::encode(
      protocol::Refused{reply.request, {}, 0, to_string(error.kind), error.message});
}

}  // namespace

void Outgoing::add_frame(const Peer& to, Blob frame, Urgency urgency) {
  frame_bytes_ += frame.size();
  Frames& held = frames_.try_emplace(to, Frames{.since = now_}).first->second;
  held.frames.push_back(std::move(frame));
  held.urgency = std::max(held.urgency, urgency);
  if (frame_bytes_ > kMostFrameBytes) send_frames();
}

void Outgoing::add_reply(const Peer& to, const protocol::Reply& reply) {
  Blob frame = protocol::encode(reply);
  if (frame.size() > protocol::kMaxFrameBytes) {
    frame = refusal_of(
        reply, invalid(fmt::format("the reply has {} bytes, more than the {} allowed; ask for less",
                                   frame.size(), protocol::kMaxFrameBytes)));
  }
  add_frame(to, std::move(frame));
}

void Outgoing::add(Publish publication) {
  if (!publication.is_reply) return publications_.push_back(std::move(publication));
  if (reply_bytes_ > kMostFrameBytes) send_replies();
  reply_bytes_ += publication.payload.size();
  replies_.push_back(std::move(publication));
}

void Outgoing::add_stream(Peer to, bus::Source source, Refused refused) {
  if (const auto held = frames_.find(to); held != frames_.end()) {
    held->second.urgency = Urgency::normal;
  }
  streams_.push_back({std::move(to), std::move(source), std::move(refused)});
}

void Outgoing::send_frames() {
  for (auto& [peer, held] : std::exchange(frames_, {})) {
    if (held.urgency == Urgency::may_wait && now_ - held.since < kLongestFrameWait) {
      frames_.emplace(peer, std::move(held));
      continue;
    }
    for (const Blob& packet : packets_of(peer, std::move(held.frames))) {
      const Status status = bus_.publish({.topic = bus::inbox(peer),
                                          .payload = packet,
                                          .is_expendable = held.urgency == Urgency::expendable});
      // Peers repeat their requests, which helps only if the bus was full.
      if (!status.ok() && status.error().kind == ErrorKind::invalid) {
        refuse_replies(peer, packet, undeliverable("reply", status.error()));
      }
    }
  }
  frame_bytes_ = 0;
}

void Outgoing::refuse_replies(const Peer& peer, const Blob& packet, const Error& error) {
  bus::unpack(packet, [&](const Result<protocol::Message>& message) {
    const auto* reply = message.ok() ? std::get_if<protocol::Reply>(&*message) : nullptr;
    if (reply != nullptr) (void)bus_.publish({bus::inbox(peer), refusal_of(*reply, error)});
  });
}

void Outgoing::send_replies() {
  std::optional<Asker> refused;  // The remaining pieces of its reply would be useless.
  for (Publish& reply : std::exchange(replies_, {})) {
    const Asker asker{reply.topic, reply.correlation};
    if (asker == refused && !reply.properties.empty()) continue;
    const Status status = publish(std::move(reply));
    if (status.ok()) continue;
    refused = asker;
    (void)publish({asker.response_topic, error_reply(undeliverable("reply", status.error())), false,
                   asker.correlation});
  }
  reply_bytes_ = 0;
}

Status Outgoing::publish(Publish e) {
  bus::Message message{e.topic,       Blob::of(std::move(e.payload)), e.retained, {},
                       e.correlation, std::move(e.properties)};
  if (e.answer_of.empty()) return bus_.publish(std::move(message));
  message.settled = [told = told_, job = e.answer_of] { told(job); };
  Status status = bus_.publish(message);
  if (status.ok() || status.error().kind != ErrorKind::invalid) return status;
  // The result is too large, so it would be repeated for ever, and could never leave the memory.
  message.payload = Blob::of(
      as_failure(message.payload.text(),
                 {FailureCode::result_too_large, undeliverable("result", status.error()).message}));
  return bus_.publish(std::move(message));
}

void Outgoing::leave(Milliseconds now, const std::function<void(const JobId&)>& not_published) {
  now_ = now;
  send_frames();
  for (Stream& stream : std::exchange(streams_, {})) {
    const Status status = bus_.send(bus::inbox(stream.to), std::move(stream.source));
    if (!status.ok()) stream.refused(status.error());
  }
  if (replies_.empty() && now - published_at_ < kLongestWait &&
      std::ranges::all_of(publications_, &Publish::may_wait)) {
    return;
  }
  if (!publications_.empty()) published_at_ = now;
  bool is_full = false;  // A smaller result might still fit, but would overtake the refused one.
  for (Publish& e : join_lines(std::exchange(publications_, {}))) {
    const JobId job = e.answer_of;
    if (job.empty()) {
      (void)publish(std::move(e));
    } else if (is_full) {
      not_published(job);
    } else if (const Status status = publish(std::move(e)); !status.ok()) {
      is_full = status.error().kind == ErrorKind::overloaded;
      not_published(job);
    }
  }
  send_replies();
}

std::vector<Publish> join_lines(std::vector<Publish> publications) {
  std::vector<Publish> joined;
  std::map<std::string, std::size_t> open;  // by topic: the message that takes more lines
  for (Publish& e : publications) {
    if (!e.is_line) {
      joined.push_back(std::move(e));
      continue;
    }
    const auto found = open.find(e.topic);
    if (found != open.end()) {
      std::string& lines = joined[found->second].payload;
      if (lines.size() + 1 + e.payload.size() <= kMostLineBytes) {
        lines += '\n';
        lines += e.payload;
        continue;
      }
    }
    open[e.topic] = joined.size();
    joined.push_back(std::move(e));
  }
  return joined;
}

}  // namespace hyps::hub
