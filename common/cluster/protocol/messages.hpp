// Every message there is. FORMAT.md is the wire format; codec.hpp encodes. Decoding checks the
// checksum and bounds, so a decoded message is well-formed, but not trustworthy: cores check names
// and epochs.
#pragma once

#include <variant>

#include "common/base/out_of_line.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "common/cluster/protocol/chunk.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/protocol/file_parts.hpp"
#include "common/cluster/protocol/manager.hpp"
#include "common/cluster/protocol/voter.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

// The index in this list is the type number on the wire.
struct Message
    : std::variant<Hello, Heartbeat, Pace, Condition, TaskDone, TaskFailure, Lacking, SayHello,
                   Assign, TaskAssignment, Forget, Chunk, PartPut, PartStored, PartGet, Part,
                   Refused, ServiceHello, Snapshot, SetPlan, SetRoutes, ModelFailed, Ballot,
                   Verdict, Query, Reply, Deploy, Remove, Backup, Replay, Cancel, Drain,
                   KeepProfile, OutputGet, Submit, PutRecord, RecordsChanged, PutEvents, FrameOffer,
                   FramePermit, CameraUrgent, CameraReport, AcceleratorOrders, AcceleratorReport,
                   AcceleratorSample> {
  HYPS_DECLARE_VARIANT(Message)
};

}  // namespace hyps::protocol
