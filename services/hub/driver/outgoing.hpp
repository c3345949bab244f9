// Outgoing: what a round has to say, until all that it writes is written. Then everybody is sent
// his messages as one packet, after them the feature maps, so that an order is there before what it
// is about, and at last what is published.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/cluster/transport/bus.hpp"
#include "services/hub/events.hpp"

namespace hyps::hub {

// Events that one round tells of a model are one message, a line each: the broker takes and
// acknowledges messages, whatever their size.
constexpr std::size_t kMostLineBytes = std::size_t{64}
                                       << 10U;  // in one message; a longer line is alone

// Lines of a topic in their order, in the place of the first of them: before the answers that the
// same round gives. Everything else stays as it is.
std::vector<Publish> join_lines(std::vector<Publish> publications);

class Outgoing {
 public:
  enum class Urgency : std::uint8_t {
    may_wait,    // For the peer's next frame, but at most a second.
    expendable,  // It needs no acknowledgement (bus::Message::is_expendable).
    normal,
  };
  using Refused = std::function<void(const Error&)>;  // by the bus
  // `told` is called once for each answer that the bus has taken: the broker has it, or never will.
  // Any thread may call it.
  Outgoing(bus::Outlet& bus, std::function<void(const JobId&)> told)
      : bus_(bus), told_(std::move(told)) {}

  // What is held of them takes a bounded amount of memory; beyond it the bus has it, which has a
  // bound of its own.
  void add_frame(const Peer& to, Blob frame, Urgency urgency = Urgency::normal);
  void add_stream(Peer to, bus::Source source, Refused refused);
  // A reply that is too large for a frame or for the broker becomes a refusal of its request.
  void add_reply(const Peer& to, const protocol::Reply& reply);
  void add(Publish publication);
  // `not_published` is given the jobs whose answers the bus has refused.
  void leave(Milliseconds now, const std::function<void(const JobId&)>& not_published);

 private:
  struct Stream {
    Peer to;
    bus::Source source;
    Refused refused;
  };
  struct Frames {
    std::vector<Blob> frames{};
    Urgency urgency = Urgency::may_wait;  // The highest of them.
    Milliseconds since{0};
  };
  void send_frames();
  void refuse_replies(const Peer& peer, const Blob& packet, const Error& error);
  void send_replies();
  Status publish(Publish publication);

  bus::Outlet& bus_;
  const std::function<void(const JobId&)> told_;
  std::map<Peer, Frames> frames_;
  std::size_t frame_bytes_ = 0;  // in them
  std::vector<Stream> streams_;
  std::vector<Publish> publications_;
  std::vector<Publish> replies_;  // To queries. They leave early if they take too much memory.
  std::size_t reply_bytes_ = 0;
  Milliseconds published_at_{0};
  Milliseconds now_{0};  // The time of the latest round.
};

}  // namespace hyps::hub
