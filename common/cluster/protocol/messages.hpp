// Every message there is. FORMAT.md is the wire format; codec.hpp encodes. Decoding checks the
// checksum and bounds, so a decoded message is well-formed, but not trustworthy: cores check names
// and epochs.
#pragma once

#include <variant>

#include "common/cluster/protocol/chunk.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/protocol/file_parts.hpp"
#include "common/cluster/protocol/manager.hpp"
#include "common/cluster/protocol/voter.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

// The index in this list is the type number on the wire: append only.
// Copied, moved and destroyed in one object file: a variant of so many types is slow to compile.
struct Message
    : std::variant<
          Hello, Heartbeat, TaskDone, TaskFailed, Assign, Run, Forget, Chunk, PartPut, PartStored,
          PartGet, Part, Refused, Deploy, Remove, Query, Reply, ManagerHello, Snapshot, SetPlan,
          SetRoutes, ModelFailed, VoterHello, Ballot, Verdict, Backup, Replay, SayHello, Damaged,
          OutputGet, Lacking, Cancel, Submit, Pace, Paces, ReadsPalettes, Drain, Draining,
          Condition, Conditions, KeepProfile, Sources, SourceWorkers, GoesOn, GoOn, PictureSizes,
          ModelPaces, Capabilities, DeployWithOptions, HubReport, SubmitWithOptions, PutRecord,
          FrameOffer, FramePermit, CameraReport, RecordsChanged, TaskAssignment, PutEvents,
          CameraUrgent, ObservedCosts, AvoidedWorkers, HealthReport, TaskFailure, Reserves> {
  using variant::variant;
  Message(const Message& other);
  Message(Message&& other) noexcept;
  Message& operator=(const Message& other);
  Message& operator=(Message&& other) noexcept;
  ~Message();
};

}  // namespace hyps::protocol
