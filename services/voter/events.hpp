// What the voter's core is told and what it wants done.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/base/out_of_line.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::voter {

// ---- events ---------------------------------------------------------------------------------

struct Connected {};  // to the broker
struct Disconnected {};
struct HubOnline {};       // a hub came up while we were connected
using bus::TensorArrived;  // a value, whole or a part of it
using bus::TensorComing;
using bus::TensorLost;
struct Received {  // anything else the hub says
  protocol::Message message;
};
struct Malformed {  // bytes that are no message
  std::string reason;
};
struct Tick {};  // a few times a second

struct Event : std::variant<Connected, Disconnected, HubOnline, TensorComing, TensorArrived,
                            TensorLost, Received, Malformed, Tick> {
  HYPS_DECLARE_VARIANT(Event)
};

// ---- effects, to be done in order -------------------------------------------------------------

struct Publish {
  protocol::Message message;
};
struct Drop {  // a value on its way that is not wanted: its memory, and what still comes of it
  std::uint64_t stream = 0;
};
using Log = runtime::LogLine;

struct Effect : std::variant<Publish, Drop, Log> {
  HYPS_DECLARE_VARIANT(Effect)
};
using Effects = std::vector<Effect>;

}  // namespace hyps::voter
