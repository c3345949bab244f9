// The services of a control node on an installed machine, and how it joins and leaves others.
#pragma once

#include "common/api/replies/replies.hpp"
#include "services/cli/install/credentials.hpp"
#include "services/cli/install/installed.hpp"

namespace hyps::cli {

Status check_etcd_installed();

// The broker, hub, manager and voter. `hub` are further settings of the hub.
std::vector<Service> control_services(const OwnBroker& broker, Settings hub);
Service serving_gateway(const OwnBroker& broker, const std::filesystem::path& certificate,
                        const std::string& id);
// The worker's defaults on a machine that it shares with those services.
Settings control_worker_defaults();

// Whether this machine's hub has joined other control nodes, or has been converted.
bool is_control_node();
// Its name among them, or "".
std::string own_control_name();
// Whether it is trying to, without success.
bool is_joining();
// Stops the hub and renames its data folder, so that it joins with an empty store.
Status set_store_aside();
// Waits until the node has caught up, and returns what the cluster says about its redundancy.
Result<std::string> wait_for_control_node(const Cli& cli, const std::string& name);
// The node's state in the cluster's status, or "" if it is not listed.
std::string control_node_state(const reply::ClusterStatus& status, const std::string& name);

// Makes this machine's hub the only one, with all data.
Status dissolve_control_nodes(bool is_forced);

}  // namespace hyps::cli
