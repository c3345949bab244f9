#include "common/cluster/messaging/hub_link.hpp"

#include <utility>

#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::bus {

namespace {

constexpr const char* kHubStatus = "hyps/hub/+/status";

HostOptions host_options(const Peer& self, const Inbox::Bounds& arriving) {
  HostOptions options;
  // Clients come and go: nobody is told.
  if (self.role != Role::client) {
    options.status_topic = status_topic(service_of(self.role), self.id);
  }
  options.from_hub = inbox(self);
  options.arriving = arriving;
  return options;
}

// Hands over what the hub has sent.
struct HandOver {
  const HubLink::Handlers& to;
  void operator()(FromPeer& e) const { to.message(std::move(e.message)); }
  void operator()(const FrameDropped& e) const { to.message(Error{ErrorKind::corrupt, e.reason}); }
  void operator()(ForeignMessage& e) const { to.foreign(std::move(e)); }
  void operator()(const UserInput&) const {}  // these two on no topic of ours
  void operator()(const UserQuery&) const {}
  void operator()(const PeerStatus&) const {}
  void operator()(const OtherProtocol&) const {}  // The hub's status has caused a log line.
  template <typename Tensor>
  requires std::is_constructible_v<TensorNews, Tensor>
  void operator()(Tensor& e) const { to.tensor(std::move(e)); }
};

}  // namespace

HubLink::HubLink(Peer self, std::unique_ptr<Bus> bus, Inbox::Bounds arriving)
    : self_(std::move(self)), host_(host_options(self_, arriving), std::move(bus)) {}

void HubLink::run(Handlers handlers, const std::atomic<bool>& stopped) {
  host_.subscribe(inbox(self_));
  host_.subscribe(kHubStatus);
  Host::Handlers from_host;
  from_host.news = [&handlers](News news) { std::visit(HandOver{handlers}, news); };
  from_host.hub = [&](const PeerStatus& status) {
    if (status.online && status.protocol != protocol::kProtocolVersion) {
      runtime::log_error("hub.protocol",
                         {{"why", protocol::mismatch(name_of(self_), protocol::kProtocolVersion,
                                                     status.protocol)}});
    }
    // A retained one was there before us: `connected` has said all already.
    if (status.online && !status.retained) handlers.hub_online();
  };
  from_host.connected = handlers.connected;
  from_host.disconnected = handlers.disconnected;
  from_host.tick = handlers.tick;
  from_host.end_round = [&] {
    handlers.end_round();
    send_frames();
  };
  host_.run(std::move(from_host), stopped);
}

void HubLink::publish(const protocol::Message& message) {
  frames_.push_back(protocol::encode(message));
}

void HubLink::send_frames() {
  for (Blob& packet : pack(std::exchange(frames_, {}))) {
    (void)host_.publish({.topic = outbox(self_), .payload = std::move(packet)});
  }
}

}  // namespace hyps::bus
