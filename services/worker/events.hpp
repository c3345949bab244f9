// What the core is told and what it wants done. A partition's assignment is named by a serial of
// the core's own making, so that news about a former assignment cannot be taken for the present
// one.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/ids.hpp"
#include "common/base/out_of_line.hpp"
#include "common/base/time.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::worker {

using Serial = std::uint64_t;  // of an assignment
using TaskId = std::uint64_t;  // of a task as accepted here

struct NamedBlob {
  std::string name;
  Blob data;
};
struct Output {
  protocol::TensorRef ref;
  Blob data;
};

// ---- events ---------------------------------------------------------------------------------

struct Connected {};  // to the broker
struct Disconnected {};
struct HubOnline {};       // a hub came up while we were connected
using bus::TensorArrived;  // an input, whole or a part of it
using bus::TensorComing;
using bus::TensorLost;
struct Received {  // anything else the hub says
  protocol::Message message;
};
struct Malformed {  // bytes that are no message
  std::string reason;
};
struct Measured {  // this machine is faster or slower than it was
  protocol::Pace pace;
};
struct Fetched {  // all files of the assignment are on disk
  Serial serial = 0;
};
struct FetchFailed {
  Serial serial = 0;
  std::string message;
};
// What a loaded partition needs of memory, in bytes. Nothing streamable: all of it is in memory,
// and it counts as what it was declared to need.
struct Needs {
  std::uint64_t weights = 0;
  std::uint64_t streamable = 0;   // of them, what need not stay resident
  std::uint64_t window = 0;       // what is resident of streamed ones at a time
  std::uint64_t activations = 0;  // while it computes, outputs included, inputs not
  std::uint64_t inputs = 0;
  std::uint64_t outputs = 0;
  std::uint64_t further_image = 0;  // beside the activations, for each further image of a batch
  std::uint64_t filed = 0;          // with so much of the streamable resident, none is read again
  std::uint64_t shared = 0;         // of that, what all with the same common weights have once

  bool operator==(const Needs&) const = default;
};
struct Loaded {
  Serial serial = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t load_us = 0;
  Needs needs{};
  bool gains_from_batches = false;
  std::string arithmetic = {};  // What it has chosen under --fast.
};
struct LoadFailed {
  Serial serial = 0;
  std::string message;
  bool has_damaged_cache = false;  // The damaged files have been deleted.
};
struct Computed {
  TaskId task = 0;
  std::vector<Output> outputs;
  std::uint64_t compute_us = 0;  // its share
  std::uint32_t together = 1;    // of so many that were computed in one go
  std::string numerics = {};     // As in protocol::TaskDone.
};
struct ComputeFailed {
  TaskId task = 0;
  protocol::FailureCode code = protocol::FailureCode::task_failed;
  std::string message;
};
// The partition has been loaded again, because one of its weights had changed.
struct WeightsChanged {
  Serial serial = 0;
  Milliseconds since_check{0};  // The weights were still intact this long ago.
};
struct Waited {  // the time of a Wait is over
  std::uint64_t wait = 0;
};
struct Sent {  // the last chunk is out (or the stream was given up)
  std::uint64_t stream = 0;
};
struct Tick {};  // a few times a second

struct Event
    : std::variant<Connected, Disconnected, HubOnline, TensorComing, TensorArrived, TensorLost,
                   Received, Malformed, Measured, Fetched, FetchFailed, Loaded, LoadFailed,
                   Computed, ComputeFailed, WeightsChanged, Waited, Sent, Tick> {
  HYPS_DECLARE_VARIANT(Event)
};

// ---- effects, to be done in order -------------------------------------------------------------

struct Publish {
  protocol::Message message;
};
struct Pulse {  // on the connection of heartbeats, or not at all
  protocol::Heartbeat heartbeat;
};
struct SendTensor {  // as a chunk stream; answered by Sent
  std::uint64_t stream = 0;
  protocol::TaskKey task;
  Epoch epoch = 0;
  std::string tensor;
  Blob data;
  bool is_stored = false;  // See Step::is_stored.
};
struct StopSending {
  std::uint64_t stream = 0;
};
struct Drop {  // an input on its way that is not wanted: its memory, and what still comes of it
  std::uint64_t stream = 0;
};
struct Fetch {  // answered by Fetched or FetchFailed
  Serial serial = 0;
  std::vector<protocol::FileRef> files;
};
struct Keep {  // files the cache may not evict; all others it may
  std::vector<protocol::FileRef> files;
  // The networks whose files the cache should not delete, each with those that are assigned.
  std::map<Digest, std::vector<Digest>> networks = {};
};
struct Load {  // answered by Loaded or LoadFailed
  Serial serial = 0;
  protocol::AssignedPartition partition;
  std::int64_t image_bytes = 0;  // of memory, to decode an image in
};
struct Unload {
  Serial serial = 0;
};
struct Retain {  // of the streamable weights of a loaded one, so many may stay resident
  Serial serial = 0;
  std::uint64_t bytes = 0;
};
struct Compute {  // several of one partition in one go; each answered by Computed or ComputeFailed
  struct Item {
    TaskId task = 0;
    std::vector<NamedBlob> inputs;
    JobId job = {};  // that it is of
  };
  Serial serial = 0;
  std::vector<Item> items;
  std::vector<Serial> stages = {};  // For fused tasks: all partitions to run, `serial` among them.
  bool is_second = false;           // It begins while one other fused task is being computed.
  bool has_room_for_twin = false;   // The memory allows a second instance of its network.
  // If it is not 0, the task runs alone, and its image may take this much memory to be decoded.
  std::int64_t borrowed_bytes = 0;
};
struct Wait {  // answered by Waited, later where other work comes first; a new one replaces it
  std::uint64_t wait = 0;
  Milliseconds time{0};
};
using Log = runtime::LogLine;

struct Effect : std::variant<Publish, Pulse, SendTensor, StopSending, Drop, Fetch, Keep, Load,
                             Unload, Compute, Wait, Log, Retain> {
  HYPS_DECLARE_VARIANT(Effect)
};
using Effects = std::vector<Effect>;

}  // namespace hyps::worker
