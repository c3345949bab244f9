#include "services/manager/routes.hpp"

#include <algorithm>

#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/policy.hpp"

namespace hyps::manager {

using partition::Partition;
using partition::Plan;
using planning::Device;
using planning::Holdings;
using protocol::Route;

namespace {

constexpr std::size_t kReasonsShown = 3;

using WorkerOf = std::map<PartitionName, WorkerId>;
using WorkersOf = std::map<PartitionName, std::vector<WorkerId>>;

const Device* find_device(const std::vector<Device>& devices, const WorkerId& id) {
  const auto at = std::find_if(devices.begin(), devices.end(),
                               [&](const Device& device) { return device.id == id; });
  return at == devices.end() ? nullptr : &*at;
}

// The first of each partition's workers that is there and trusted; `others`: the rest of those that
// are there.
WorkerOf on_devices(const std::vector<Route>& routes, const std::vector<Device>& devices,
                    WorkersOf& others) {
  WorkerOf worker_of;
  for (const Route& route : routes) {
    const Device* device = find_device(devices, route.worker);
    if (device == nullptr) continue;
    const bool first =
        !device->quarantined && worker_of.emplace(route.partition, route.worker).second;
    if (!first) others[route.partition].push_back(route.worker);
  }
  return worker_of;
}

// What other plans hold, and this one's further replicas.
Held held_besides(const Plan& plan, const std::vector<Device>& devices, const Held& held,
                  const WorkersOf& others) {
  Holdings all(devices, held);
  for (const auto& [name, workers] : others) {
    const Partition* part = plan.find(name);
    if (part == nullptr || part->replication.replicas == 1) continue;
    for (const WorkerId& worker : workers) all.add(*part, worker);
  }
  return all.all();
}

Holdings holdings_of(const Plan& plan, const std::vector<Route>& routes,
                     const std::vector<Device>& devices, const Held& held) {
  Holdings all(devices, held);
  for (const Route& route : routes) {
    if (const Partition* part = plan.find(route.partition)) all.add(*part, route.worker);
  }
  return all;
}

const Device* roomiest_other(const Partition& part, const std::set<WorkerId>& here,
                             const std::vector<Device>& devices, const Holdings& held) {
  const Device* best = nullptr;
  for (const Device& device : devices) {
    const bool able = !here.contains(device.id) && is_eligible(part, device) &&
                      held.more(part, device.id) <= held.room(device);
    if (able && (best == nullptr || held.room(device) > held.room(*best))) best = &device;
  }
  return best;
}

// A worker with more than its memory holds would load again and again; where another one has room,
// the partition may move, if it has weights to be loaded.
void relieve(const Plan& plan, const std::vector<Device>& devices, const Held& besides,
             WorkerOf& worker_of) {
  Holdings held(devices, besides);
  for (const auto& [name, worker] : worker_of) {
    if (const Partition* part = plan.find(name)) held.add(*part, worker);
  }
  for (const Partition& part : plan.partitions) {
    const auto here = worker_of.find(part.name);
    const bool takes_turns =
        here != worker_of.end() && held.room(*find_device(devices, here->second)) < 0;
    if (!takes_turns || part.cost.weight_bytes == 0) continue;
    const Device* other = roomiest_other(part, {here->second}, devices, held);
    if (other == nullptr) continue;
    held.remove(part, here->second);
    held.add(part, other->id);
    worker_of.erase(here);
  }
}

// Tiles of a group that share a worker run one after another. That is left from a worker's absence,
// so the surplus is placed again once a device without a tile of the group has space.
void spread_tiles(const Plan& plan, const std::vector<Device>& devices, const Held& besides,
                  WorkerOf& worker_of) {
  Holdings held(devices, besides);
  std::map<std::int64_t, std::set<WorkerId>> used;  // By the group's first node.
  std::vector<const Partition*> surplus;
  for (const auto& [name, worker] : worker_of) {
    const Partition* part = plan.find(name);
    if (part == nullptr) continue;
    held.add(*part, worker);
    if (part->kind == partition::Kind::tile && !used[part->nodes.begin].insert(worker).second) {
      surplus.push_back(part);
    }
  }
  for (const Partition* tile : surplus) {
    const Device* free = roomiest_other(*tile, used[tile->nodes.begin], devices, held);
    if (free == nullptr) continue;
    used[tile->nodes.begin].insert(free->id);
    held.add(*tile, free->id);
    worker_of.erase(tile->name);
  }
}

std::string problem_of(const std::vector<planning::Unplaced>& unplaced) {
  std::string text;
  for (std::size_t i = 0; i < std::min(unplaced.size(), kReasonsShown); ++i) {
    text += (i == 0 ? "" : "; ") + unplaced[i].partition.text + ": " + unplaced[i].reason;
  }
  if (unplaced.size() > kReasonsShown) {
    text += "; and " + std::to_string(unplaced.size() - kReasonsShown) + " more partitions";
  }
  return text;
}

}  // namespace

namespace {

// The routes of one partition: to these workers, the first one first. Whoever had it keeps its
// epoch. Replicas that are missing keep their routes to workers that may come back.
void add_routes(const Partition& part, const std::vector<WorkerId>& workers,
                const std::vector<Route>& old, Epoch& new_epoch, std::vector<Route>& routes) {
  const auto route_to = [&](const WorkerId& worker) {
    return std::find_if(old.begin(), old.end(), [&](const Route& route) {
      return route.partition == part.name && route.worker == worker;
    });
  };
  for (const WorkerId& worker : workers) {
    const auto before = route_to(worker);
    routes.push_back(before != old.end() ? *before : Route{part.name, worker, new_epoch++});
  }
  auto missing = part.replication.replicas - static_cast<int>(workers.size());
  for (const Route& route : old) {
    const bool there = std::find(workers.begin(), workers.end(), route.worker) != workers.end();
    if (missing <= 0 || route.partition != part.name || there) continue;
    routes.push_back(route);
    --missing;
  }
}

}  // namespace

bool is_too_large(const Plan& plan, const std::vector<Device>& devices) {
  bool is_any_too_large = false;
  for (const Partition& part : plan.partitions) {
    int allowed = 0;
    int large_enough = 0;
    for (const Device& device : devices) {
      if (is_allowed(part, device)) ++allowed;
      if (is_eligible(part, device)) ++large_enough;
    }
    const int needed = part.replication.votes() ? part.replication.quorum : 1;
    if (allowed < needed) return false;
    is_any_too_large = is_any_too_large || large_enough < needed;
  }
  return is_any_too_large;
}

Routing route(const Plan& plan, const std::vector<Route>& old, const std::vector<Device>& devices,
              const Held& held, Epoch new_epoch) {
  WorkersOf others;
  WorkerOf previous = on_devices(old, devices, others);
  const Held besides = held_besides(plan, devices, held, others);
  relieve(plan, devices, besides, previous);
  spread_tiles(plan, devices, besides, previous);
  const planning::Placement placement = planning::place(plan, devices, previous, besides);
  planning::Replicas replicas = planning::place_replicas(plan, devices, placement, others, held);
  Routing routing;
  for (const Partition& part : plan.partitions) {
    std::vector<WorkerId> workers;
    const auto placed = placement.worker_of.find(part.name);
    if (placed != placement.worker_of.end()) workers.push_back(placed->second);
    const auto& more = replicas.workers_of[part.name];
    workers.insert(workers.end(), more.begin(), more.end());
    add_routes(part, workers, old, new_epoch, routing.routes);
  }
  std::vector<planning::Unplaced> unplaced = placement.unplaced;
  for (const planning::Unplaced& replica : replicas.unplaced) {
    // The hub runs any other step without a vote, and reports that.
    if (partition::has_layers(plan.find(replica.partition)->kind)) unplaced.push_back(replica);
  }
  routing.problem = problem_of(unplaced);
  return routing;
}

namespace {

// Whoever helps already, then the one with most room; nullptr: nobody.
const Device* helper_for(const Partition& part, const std::set<WorkerId>& there,
                         const std::vector<Route>& old, const std::vector<Device>& devices,
                         const Holdings& held) {
  for (const Route& route : old) {
    const Device* device = find_device(devices, route.worker);
    const bool helped = route.partition == part.name && !there.contains(route.worker);
    if (helped && device != nullptr && is_eligible(part, *device) &&
        held.more(part, device->id) <= held.room(*device))
      return device;
  }
  return roomiest_other(part, there, devices, held);
}

bool may_have_more(const Partition& part) {
  return part.replication.replicas <= 1 && part.worker.text.empty();
}

// Behind those that there are.
void add_route(const PartitionName& name, const WorkerId& worker, const std::vector<Route>& old,
               Epoch& new_epoch, std::vector<Route>& routes) {
  const auto is_of = [&](const Route& route) { return route.partition == name; };
  const auto before = std::find_if(old.begin(), old.end(), [&](const Route& route) {
    return is_of(route) && route.worker == worker;
  });
  const auto last = std::find_if(routes.rbegin(), routes.rend(), is_of);
  routes.insert(last.base(), before != old.end() ? *before : Route{name, worker, new_epoch++});
}

}  // namespace

void add_helpers(const Plan& plan, std::span<const PartitionName> late,
                 const std::vector<Route>& old, const std::vector<Device>& devices,
                 const Held& held, Epoch new_epoch, Routing& routing) {
  Holdings all = holdings_of(plan, routing.routes, devices, held);
  std::map<PartitionName, std::set<WorkerId>> there;
  for (const Route& route : routing.routes) there[route.partition].insert(route.worker);
  for (const PartitionName& name : late) {
    const Partition* part = plan.find(name);
    if (part == nullptr || !may_have_more(*part) || there[name].empty()) continue;

    const Device* helper = helper_for(*part, there[name], old, devices, all);
    if (helper == nullptr) continue;
    all.add(*part, helper->id);
    there[name].insert(helper->id);
    add_route(name, helper->id, old, new_epoch, routing.routes);
  }
}

void add_copies(const Plan& plan, const std::vector<Route>& old, const std::vector<Device>& devices,
                const Held& held, Epoch new_epoch, Routing& routing) {
  WorkersOf previous;
  for (const Route& route : old) previous[route.partition].push_back(route.worker);
  WorkersOf others;
  const planning::Placement given{on_devices(routing.routes, devices, others), {}, others};
  auto copies = planning::with_copies(plan, given, devices, previous, held).copies;
  for (auto& [name, workers] : copies) {
    std::erase_if(workers, [&routed = others[name]](const WorkerId& worker) {
      return std::ranges::count(routed, worker) > 0;
    });
    std::ranges::sort(workers);
    for (const WorkerId& worker : workers) add_route(name, worker, old, new_epoch, routing.routes);
  }
}

void complete_fused(const Plan& plan, const std::vector<Route>& old,
                    const std::vector<Device>& devices, Epoch new_epoch, Routing& routing) {
  WorkersOf others;
  if (!planning::is_fused(plan, {on_devices(routing.routes, devices, others), {}})) return;
  for (const WorkerId& worker : others[plan.partitions[1].name]) {
    if (partition::fuse(plan).memory_bytes() > find_device(devices, worker)->memory_bytes) continue;
    for (const Partition* end : {&plan.partitions.front(), &plan.partitions.back()}) {
      if (!may_have_more(*end) || std::ranges::count(others[end->name], worker) > 0) continue;
      add_route(end->name, worker, old, new_epoch, routing.routes);
    }
  }
}

std::vector<Route> essential_routes(const Plan& plan, std::vector<Route> routes,
                                    std::span<const PartitionName> helpers) {
  const bool has_copies = planning::policy_for(plan).has_copies;
  std::map<PartitionName, std::ptrdiff_t> seen;
  std::erase_if(routes, [&](const Route& route) {
    const Partition* part = plan.find(route.partition);
    if (part == nullptr) return false;
    // Without copies, a further route of a replicated partition belongs to a quarantined worker.
    const int replicas = part->replication.replicas;
    return seen[route.partition]++ >= replicas + std::ranges::count(helpers, route.partition) &&
           (replicas == 1 || has_copies);
  });
  return routes;
}

void add_whole_layers(const Plan& plan, const WorkerId& worker, const std::vector<Route>& old,
                      const std::vector<Device>& devices, const Held& held, Epoch new_epoch,
                      Routing& routing) {
  const Device* device = find_device(devices, worker);
  if (device == nullptr) return;
  std::int64_t free = holdings_of(plan, routing.routes, devices, held).room(*device);
  for (const Partition& part : plan.partitions) {
    const auto is_of = [&](const Route& route) { return route.partition == part.name; };
    const auto is_here = [&](const Route& route) { return is_of(route) && route.worker == worker; };
    const bool is_placed = std::any_of(routing.routes.begin(), routing.routes.end(), is_of) &&
                           std::none_of(routing.routes.begin(), routing.routes.end(), is_here);
    const bool may_have_it = may_have_more(part) && !partition::is_sibling(part.kind) &&
                             is_eligible(part, *device) && part.memory_bytes() <= free;
    if (!is_placed || !may_have_it) continue;
    free -= part.memory_bytes();
    add_route(part.name, worker, old, new_epoch, routing.routes);
  }
}

Held held_by(const Plan& plan, const std::vector<Route>& routes,
             const std::vector<Device>& devices) {
  return holdings_of(plan, routes, devices, {}).all();
}

}  // namespace hyps::manager
