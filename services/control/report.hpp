// Describes the control nodes for clients and operators. It is pure.
#pragma once

#include "common/cluster/transport/announcement.hpp"
#include "services/control/replicated_store.hpp"

namespace hyps::control {

using NodeStates = std::map<std::string, ReplicatedStore::NodeState>;

// `members` are etcd's.
bus::Announcement report_as_leader(const Roster& roster, const NodeStates& states,
                                   const std::vector<Etcd::Member>& members);
bus::Announcement report_as_follower(const Roster& roster, const std::string& etcd_leader,
                                     bool lacks_quorum);

}  // namespace hyps::control
