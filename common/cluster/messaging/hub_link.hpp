// HubLink: the host of a service that talks to the hub and nobody else. Threads as Host.
#pragma once

#include <vector>

#include "common/cluster/messaging/host.hpp"
#include "common/cluster/messaging/parcel.hpp"

namespace hyps::bus {

class HubLink {
 public:
  struct Handlers {
    std::function<void(Result<protocol::Message>)> message;  // never a Chunk; or why it is none
    std::function<void()> connected;
    std::function<void()> disconnected;
    std::function<void()> hub_online;         // a hub came up while we were connected
    std::function<void()> tick;               // every 100 ms
    std::function<void()> end_round = [] {};  // of calls and posted work that had come together
    std::function<void(TensorNews)> tensor = [](const auto&) {};       // feature maps
    std::function<void(ForeignMessage)> foreign = [](const auto&) {};  // what was subscribed to
  };

  // `arriving`: how much of feature maps may be on its way here.
  HubLink(Peer self, std::unique_ptr<Bus> bus, Inbox::Bounds arriving = {});

  // Outside hyps/. Before run.
  void subscribe(std::string filter) { host_.subscribe(std::move(filter)); }
  void run(Handlers handlers, const std::atomic<bool>& stopped);

  void post(Host::Work work) { host_.post(std::move(work)); }
  // At the end of the round, together with what else it publishes.
  void publish(const protocol::Message& message);
  template <typename Messages>
  void publish_all(const Messages& messages) {
    for (const auto& message : messages) publish(message);
  }
  [[nodiscard]] LinkRates link_rates() const { return host_.link_rates(); }  // thread-safe
  Status send(Source source) { return host_.send(outbox(self_), std::move(source)); }
  void drop(std::uint64_t stream) { host_.inbox().drop(kHub, stream); }  // see Inbox::drop

 private:
  void send_frames();

  const Peer self_;
  Host host_;
  std::vector<Blob> frames_;  // of the round
};

}  // namespace hyps::bus
