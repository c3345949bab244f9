// How a node joins, and how a single hub becomes the first control node (README.md, "Membership").
#pragma once

#include <atomic>
#include <optional>

#include "common/cluster/transport/bus.hpp"
#include "services/control/membership.hpp"
#include "services/control/options.hpp"

namespace hyps::control {

inline constexpr const char* kJoinTopic = "hyps/hub/join";  // Replies go to topics below it.

// A joiner repeats its request until the reply is a membership. Nothing means that it has to wait.
using JoinReply = std::optional<Result<Membership>>;
using JoinHandler = std::function<JoinReply(const Peer& joiner)>;

// Returns the payload of the reply.
std::string handle_join(const Options& options, std::string_view request,
                        const JoinHandler& handler);
// Asks the cluster at the other end of the bus until it admits this node, and stores the
// membership. It also returns when the process is stopped.
Status join_cluster(const Options& options, bus::Bus& bus, const std::string& broker_host,
                    store::Store& store, const std::atomic<bool>& stopped);

// Checks what a node needs from its machine: etcd and free ports.
Status check_machine(const Peer& self);
// Moves a single hub's records into a new etcd cluster. After a failure, the store is unchanged.
Status found_cluster(const Options& options, const Peer& joiner, store::Store& store);

// Logs the error, and leaves it in the folder for the command line.
void report_problem(const Options& options, const char* event, const Error& error);

}  // namespace hyps::control
