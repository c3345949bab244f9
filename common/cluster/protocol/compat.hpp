// Translates the messages of earlier releases. Services call these functions where messages
// and records arrive or leave, so that their cores know one protocol.
#pragma once

#include <string>
#include <vector>

#include "common/cluster/protocol/messages.hpp"

namespace hyps::protocol {

// Whether a worker with this numerics fingerprint runs 0.1.0, which has no capabilities.
bool has_base_protocol_only(const std::string& arithmetic);
// Whether it runs a release before 0.4.0, which refuses bundles with the setting `jpeg: scaled`.
// Unlike its capabilities, its fingerprint is known to managers and to a hub that has restarted.
bool lacks_scaled_jpeg(const std::string& arithmetic);
// Updates what is known about the sender of `message`. Releases before 0.3.0 declare nothing, so
// this is the one place that infers their capabilities from the messages that they send.
void learn_capabilities(const Message& message, Capabilities& known);

// Releases before 0.3.0 express the first three options as marker files.
ModelOptions options_from_markers(const std::vector<FileRef>& files);
DeployWithOptions upgraded(const Deploy& deploy);
// Workers of 0.1.0 leave the instruction set out of their fingerprint.
Hello upgraded(Hello hello);

// Releases before 0.7.0 describe problems and failures only in text.
HealthReport upgraded(const Heartbeat& heartbeat);
TaskFailure upgraded(const TaskFailed& failed);
TaskFailed downgraded(const TaskFailure& failure);

// Releases before 0.4.0 send one message for each step of an assignment.
TaskAssignment upgraded(const Run& run);
TaskAssignment upgraded(const GoOn& next);
// GoOn cannot keep outputs, so this leaves out the chained steps from the first one that does. The
// hub assigns them when their inputs are stored.
std::vector<Message> downgraded(const TaskAssignment& assignment);

}  // namespace hyps::protocol
