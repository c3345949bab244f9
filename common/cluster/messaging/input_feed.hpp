// The messages with which the broker's plugin feeds its queue of images to the hub
// (services/broker/README.md, "Images").
#pragma once

#include <compare>

#include "common/cluster/messaging/broker_plugin.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus::plugin {

inline constexpr const char* kTakenTopic = "hyps/hub/taken";  // A Taken.
// An encoded input, with its Delivery as the correlation data.
inline constexpr const char* kFeedTopic = "hyps/hub/feed";
// It marks the published copy of an image that the plugin has queued or refused.
inline constexpr const char* kQueuedProperty = "hyps-input";

// Identifies one publication. A broker's tickets rise, also across its restarts.
struct Ticket {
  std::int64_t stream = 0;  // Identifies the broker's process.
  std::int64_t serial = 0;
  auto operator<=>(const Ticket&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Ticket, stream, serial)

// What the plugin must know, even while no hub is connected, before it writes an image to the disk.
struct SpoolRules {
  bool is_known = false;
  std::string public_key = {};              // In hexadecimal. It is empty without encryption.
  std::set<std::string> frame_models = {};  // The models without durability.
  bool operator==(const SpoolRules&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SpoolRules, is_known, public_key, frame_models)

// A hub sends this when it connects, after each sync, and every few seconds.
struct Taken {
  // With a new number, the plugin begins again at its oldest image. With 0, a follower asks for new
  // images as ordinary messages, in order to refuse them.
  std::int64_t reader = 0;
  Ticket ticket = {};  // The hub has synced the images up to this one.
  SpoolRules rules = {};
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Taken, reader, ticket, rules)

struct Delivery {
  std::int64_t reader = 0;
  std::int64_t index = 0;  // It counts the reader's deliveries, so that a lost one is noticed.
  Ticket ticket = {};      // It is empty in a probe, which has no image.
  bool is_sealed = false;  // The input is in an envelope for the SpoolRules' key.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Delivery, reader, index, ticket, is_sealed)

struct Input {
  Message message;
  bool has_waited = false;  // It arrived while no hub was reading.
};
// The format is a line of JSON, and then the payload.
Blob encode_input(const Input& input);
std::optional<Input> decode_input(const Blob& record);

}  // namespace hyps::bus::plugin
