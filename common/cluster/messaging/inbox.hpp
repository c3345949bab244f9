// Inbox: what arrives from the broker, as things with a meaning. Packets are taken apart, topics
// read and feature maps put together here, so nobody behind it ever sees a chunk. Pure; for one
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

struct FromPeer {  // never a Chunk
  Peer peer;
  protocol::Message message;
  bool is_from_operator = false;  // See Message.
};
struct TensorComing {  // a chunk of a feature map is here, the first or not the last one
  Peer peer;
  std::uint64_t stream = 0;  // the sender's number
  protocol::TaskKey task;
  Epoch epoch = 0;
  std::string tensor;
  std::uint64_t bytes = 0;   // of the whole
  std::uint64_t offset = 0;  // of the chunk; 0: it is the first
};
struct TensorArrived {
  Peer peer;
  Arrival arrival;
};
struct TensorLost {  // it broke off, or could not be taken
  TensorComing tensor;
  Error error;  // disconnected: it fell silent
};
struct UserInput {  // an image, on its model's topic or in a client's chunks
  ModelName model;
  Blob payload;
  std::string job_id;  // the user's; empty: the hub makes one
  std::string response_topic;
  std::string correlation;
  std::string source = {};      // whose pictures it is one of
  std::string keep = {};        // "all", "newest"; empty: as the model's are
  std::string name = {};        // of the picture, for people
  std::string user = {};        // Its sender, if the broker knows that.
  std::string durability = {};  // "full" or "none"; empty for the model's setting.
  std::string outputs = {};     // "keep" stores the raw outputs.
  bool is_retained = false;     // It was published with the retain flag.
  bool is_discoverable = true;  // See protocol::Submit.
  bool has_waited = false;      // The broker kept it while the hub was away.
  bool begins_stream = false;   // Many more will follow.
};
struct HistoryRequest {  // docs/API.md, "Missed results"
  ModelName model;
  std::string after;  // A result's sequence number, or "now".
};
struct UserQuery {  // on kQueries
  Blob text;
  std::string response_topic;
  std::string correlation;
  std::optional<HistoryRequest> history = {};  // Replaces the text; arrives on an input topic.
  bool is_from_operator = false;               // It came on a client's topic for commands.
  bool is_public = false;                      // See kPublicProperty.
};
struct ForeignMessage {  // On a subscribed topic outside hyps/, or under hyps/gateway/.
  std::string topic;
  Blob payload;
};
struct PeerStatus {
  Peer peer;
  bool online = false;
  bool retained = false;  // so it was before we asked
  bool is_orderly_stop = false;
  int protocol = 0;  // The version that it has announced.
};
// The protocol version in a service's status message.
int announced_protocol(const Message& status);
struct FrameDropped {  // bytes that are no message, or not for the sender to send
  std::string from;
  std::string reason;
};
struct OtherProtocol {  // The peer has sent a frame of this version, which was dropped.
  Peer peer;
  int version = 0;
};
using News = std::variant<FromPeer, TensorComing, TensorArrived, TensorLost, UserInput, UserQuery,
                          ForeignMessage, PeerStatus, FrameDropped, OtherProtocol>;
using TensorNews = std::variant<TensorComing, TensorArrived, TensorLost>;

class Inbox {
 public:
  struct Bounds {  // of feature maps; what is announced counts
    std::size_t tensor_bytes = 0;
    std::size_t all_bytes = 0;   // that are under way
    Milliseconds silence{5000};  // after that one is lost
  };
  // `from_hub`: the topic on which the hub writes to this service; empty: this is the hub.
  Inbox(std::string from_hub, Bounds bounds, std::function<void(News)> take);

  void take(Message message, Milliseconds now);
  // Feature maps of which nothing comes any more. On tick.
  void drop_silent(Milliseconds now);
  // The connection is gone: what was arriving has lost chunks. Nobody is told of each.
  void drop_all();
  // What is here of a feature map under way; nullptr: there is none.
  [[nodiscard]] std::shared_ptr<const Assembly> find(const Peer& from, std::uint64_t stream) const {
    return streams_.find(to_string(from), stream);
  }
  // One that is not wanted: its memory is free, and its further chunks are no news.
  void drop(const Peer& from, std::uint64_t stream) { streams_.drop(to_string(from), stream); }

 private:
  void take_packet(const Peer& peer, const Message& packet, Milliseconds now);
  void take_chunk(const Peer& peer, const protocol::Chunk& chunk, Milliseconds now);
  void take_part_of_submit(const Peer& peer, const protocol::Chunk& chunk, Milliseconds now);
  void take_input(const InputTopic& to, Message message);
  void take_query(Message message);
  void take_status(const StatusTopic& of, const Message& message);
  bool is_outdated(const Peer& peer, const Message& status);

  const std::string from_hub_;
  const Bounds bounds_;
  const std::function<void(News)> take_;
  StreamReader streams_;
  StreamReader submits_;                   // of clients: they take no room from results
  std::map<Peer, std::string> processes_;  // The IDs of the services that are online.
};

}  // namespace hyps::bus
