// Routes of one plan: who runs what, given who is there. Pure.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::manager {

struct Routing {
  std::vector<protocol::Route> routes;  // in the plan's order
  std::string problem;                  // what is missing; empty: every partition has a worker
  bool operator==(const Routing&) const = default;
};

using Held = std::map<WorkerId, std::int64_t>;  // bytes of partitions on each worker

// Whether a partition cannot run only because it is too large for the devices. No routes can help
// then, but another plan may.
bool is_too_large(const partition::Plan& plan, const std::vector<planning::Device>& devices);

// Keeps what can stay, places the rest on `devices`; a new route gets an epoch of its own, from
// `new_epoch` on. A replicated partition has several routes: the first is asked first, a copy that
// is loaded already takes the place of one that is gone. What fits nowhere keeps its old route, if
// it has one.
Routing route(const partition::Plan& plan, const std::vector<protocol::Route>& old,
              const std::vector<planning::Device>& devices, const Held& held, Epoch new_epoch);

// Adds the replicas that vote only if the regular ones disagree. It comes after all other routes.
void add_reserves(const partition::Plan& plan, const std::vector<protocol::Route>& old,
                  const std::vector<planning::Device>& devices, const Held& held, Epoch new_epoch,
                  Routing& routing);

// For each of the plan's partitions that is not replicated as many further workers as it is in
// `late`, where there are some with room; those that it had before, if they are still there.
// Earlier entries get their workers first.
void add_helpers(const partition::Plan& plan, std::span<const PartitionName> late,
                 const std::vector<protocol::Route>& old,
                 const std::vector<planning::Device>& devices, const Held& held, Epoch new_epoch,
                 Routing& routing);

// Adds copies for data parallelism (common/plan/planning/copies.hpp). They take only the memory
// that helpers leave.
void add_copies(const partition::Plan& plan, const std::vector<protocol::Route>& old,
                const std::vector<planning::Device>& devices, const Held& held, Epoch new_epoch,
                Routing& routing);
// If the plan is fused on its first worker, every other worker with the network gets ingest and
// report too.
void complete_fused(const partition::Plan& plan, const std::vector<protocol::Route>& old,
                    const std::vector<planning::Device>& devices, Epoch new_epoch,
                    Routing& routing);
// Gives each worker of a pipeline's stage the tiny steps next to that stage, where they fit. The
// hub can then assign them together.
void add_tiny_steps(const partition::Plan& plan, const std::vector<protocol::Route>& old,
                    const std::vector<planning::Device>& devices, const Held& held, Epoch new_epoch,
                    Routing& routing);
// The routes that the plan cannot do without. Copies and helpers yield to other models, apart from
// the given `helpers`.
std::vector<protocol::Route> essential_routes(const partition::Plan& plan,
                                              std::vector<protocol::Route> routes,
                                              std::span<const PartitionName> helpers);

// This worker gets all that is no slice, tile or replica too, as far as it has room.
void add_whole_layers(const partition::Plan& plan, const WorkerId& worker,
                      const std::vector<protocol::Route>& old,
                      const std::vector<planning::Device>& devices, const Held& held,
                      Epoch new_epoch, Routing& routing);

// What these routes hold on each worker, apart from reserves.
Held held_by(const partition::Plan& plan, const std::vector<protocol::Route>& routes,
             const std::vector<planning::Device>& devices);

}  // namespace hyps::manager
