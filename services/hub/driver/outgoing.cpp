#include "services/hub/driver/outgoing.hpp"

#include <algorithm>
#include <map>

#include "common/messaging/parcel.hpp"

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

}  // namespace

void Outgoing::add_frame(const Peer& to, Blob frame, Urgency urgency) {
  frame_bytes_ += frame.size();
  Frames& held = frames_.try_emplace(to, Frames{.since = now_}).first->second;
  held.frames.push_back(std::move(frame));
  held.urgency = std::max(held.urgency, urgency);
  if (frame_bytes_ > kMostFrameBytes) send_frames();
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
    for (Blob& packet : packets_of(peer, std::move(held.frames))) {
      (void)bus_.publish({.topic = bus::inbox(peer),
                          .payload = std::move(packet),
                          .is_expendable = held.urgency == Urgency::expendable});
    }
  }
  frame_bytes_ = 0;
}

void Outgoing::leave(Milliseconds now, const std::function<void(const JobId&)>& not_published) {
  now_ = now;
  send_frames();
  for (Stream& stream : std::exchange(streams_, {})) {
    const Status status = bus_.send(bus::inbox(stream.to), std::move(stream.source));
    if (!status.ok()) stream.refused(status.error());
  }
  if (now - published_at_ < kLongestWait && std::ranges::all_of(publications_, &Publish::may_wait))
    return;
  if (!publications_.empty()) published_at_ = now;
  for (Publish& e : join_lines(std::exchange(publications_, {}))) {
    bus::Message message{e.topic,       Blob::of(std::move(e.payload)), e.retained, {},
                         e.correlation, std::move(e.properties)};
    if (!e.answer_of.empty()) {
      message.settled = [told = told_, job = e.answer_of] { told(job); };
    }
    const Status status = bus_.publish(std::move(message));
    if (!status.ok() && !e.answer_of.empty()) not_published(e.answer_of);
  }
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
