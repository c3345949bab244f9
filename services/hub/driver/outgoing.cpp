#include "services/hub/driver/outgoing.hpp"

#include <algorithm>

#include "common/messaging/parcel.hpp"
#include "services/hub/driver/lines.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMostFrameBytes = std::size_t{16} << 20U;
constexpr Milliseconds kLongestWait{250};

// Clients are given one message a packet.
std::vector<Blob> packets_of(const Peer& peer, std::vector<Blob> frames) {
  if (peer.role == bus::Role::client) return frames;
  return bus::pack(std::move(frames));
}

}  // namespace

void Outgoing::add_frame(const Peer& to, Blob frame) {
  frame_bytes_ += frame.size();
  frames_[to].push_back(std::move(frame));
  if (frame_bytes_ > kMostFrameBytes) send_frames();
}

void Outgoing::add_stream(Peer to, bus::Source source, Refused refused) {
  streams_.push_back({std::move(to), std::move(source), std::move(refused)});
}

void Outgoing::send_frames() {
  for (auto& [peer, frames] : std::exchange(frames_, {})) {
    for (Blob& packet : packets_of(peer, std::move(frames))) {
      (void)bus_.publish({.topic = bus::inbox(peer), .payload = std::move(packet)});
    }
  }
  frame_bytes_ = 0;
}

void Outgoing::leave(Milliseconds now, const std::function<void(const JobId&)>& not_published) {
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

}  // namespace hyps::hub
