#include "services/manager/routes.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/messaging/parcel.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/replicas.hpp"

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

// What other plans hold, and this one's further regular replicas.
Held held_besides(const Plan& plan, const Held& held, const WorkersOf& others) {
  Holdings all(held);
  for (const auto& [name, workers] : others) {
    const Partition* part = plan.find(name);
    if (part == nullptr) continue;
    const auto regular = static_cast<std::size_t>(part->replication.regular_holders() - 1);
    for (const WorkerId& worker : std::span(workers).first(std::min(regular, workers.size())))
      all.add(*part, worker);
  }
  return all.all();
}

Holdings holdings_of(const Plan& plan, const std::vector<Route>& routes, const Held& held) {
  Holdings all(held);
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
  Holdings held(besides);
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
  Holdings held(besides);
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

std::string problem_of(const Plan& plan, const planning::Placement& placement) {
  // The hub runs a step that lacks replicas without a vote, and reports that.
  std::vector<planning::Unplaced> unplaced = placement.unplaced;
  std::erase_if(unplaced, [&](const planning::Unplaced& one) {
    return !partition::has_layers(plan.find(one.partition)->kind) &&
           placement.worker_of.contains(one.partition);
  });
  std::string text;
  for (std::size_t i = 0; i < std::min(unplaced.size(), kReasonsShown); ++i) {
    text += (i == 0 ? "" : "; ") + unplaced[i].partition.text + ": " + unplaced[i].reason;
  }
  if (unplaced.size() > kReasonsShown) {
    text += "; and " + std::to_string(unplaced.size() - kReasonsShown) + " more partitions";
  }
  return text;
}

WorkersOf workers_of(const std::vector<Route>& routes) {
  WorkersOf workers;
  for (const Route& route : routes) workers[route.partition].push_back(route.worker);
  return workers;
}

// Leaves out the routes to workers that are gone.
planning::Placement placement_of(const std::vector<Route>& routes,
                                 const std::vector<Device>& devices) {
  planning::Placement placement;
  placement.worker_of = on_devices(routes, devices, placement.copies);
  return placement;
}

// A worker that had the partition keeps its epoch. Where a partition has fewer holders than
// `wanted`, it also keeps its routes to workers that may come back.
std::vector<Route> routes_of(const Plan& plan, const planning::Placement& placement,
                             int (partition::Replication::*wanted)() const,
                             const std::vector<Route>& old, Epoch new_epoch) {
  std::vector<Route> routes;
  for (const Partition& part : plan.partitions) {
    std::vector<WorkerId> workers = planning::holders_of(placement, part.name);
    for (const Route& route : old) {
      if (route.partition == part.name && std::ssize(workers) < (part.replication.*wanted)() &&
          std::ranges::count(workers, route.worker) == 0)
        workers.push_back(route.worker);
    }
    for (const WorkerId& worker : workers) {
      const auto before = std::ranges::find_if(old, [&](const Route& route) {
        return route.partition == part.name && route.worker == worker;
      });
      routes.push_back(before != old.end() ? *before : Route{part.name, worker, new_epoch++});
    }
  }
  return routes;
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
  const Held besides = held_besides(plan, held, others);
  relieve(plan, devices, besides, previous);
  spread_tiles(plan, devices, besides, previous);
  const planning::Placement placement = planning::with_replicas(
      plan, planning::place(plan, devices, previous, besides), devices, others, held);
  return {routes_of(plan, placement, &partition::Replication::regular_holders, old, new_epoch),
          devices.empty() ? "no worker is available; start one, or resume a drained one"
                          : problem_of(plan, placement)};
}

void add_reserves(const Plan& plan, const std::vector<Route>& old,
                  const std::vector<Device>& devices, const Held& held, Epoch new_epoch,
                  Routing& routing) {
  const auto has_reserves = [](const Partition& part) { return part.replication.has_reserves(); };
  if (std::ranges::none_of(plan.partitions, has_reserves)) return;
  const planning::Placement placement = planning::with_reserves(
      plan, placement_of(routing.routes, devices), devices, workers_of(old), held);
  routing.routes.insert(routing.routes.end(), old.begin(), old.end());
  routing.routes =
      routes_of(plan, placement, &partition::Replication::holders, routing.routes, new_epoch);
  if (routing.problem.empty()) routing.problem = problem_of(plan, placement);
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

// Whether the step costs less than its own trip through the hub, if it follows this stage.
bool is_tiny_after(const Partition& step, const Partition& stage) {
  constexpr std::int64_t kMinFlopsRatio = 50;
  const auto is_small = [](const cnn::Value& map) {
    return std::cmp_less_equal(map.bytes(), bus::kSmallTensorBytes);
  };
  // On another worker, `report` would wait for that one's long tasks, and hold a place meanwhile.
  return stage.kind == partition::Kind::vertical &&
         (step.kind == partition::Kind::report ||
          (step.cost.flops <= stage.cost.flops / kMinFlopsRatio &&
           std::ranges::all_of(stage.outputs, is_small)));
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
  Holdings all = holdings_of(plan, routing.routes, held);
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
  planning::Placement given = placement_of(routing.routes, devices);
  auto copies = planning::with_copies(plan, given, devices, workers_of(old), held).copies;
  for (auto& [name, workers] : copies) {
    std::erase_if(workers, [&routed = given.copies[name]](const WorkerId& worker) {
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

void add_tiny_steps(const Plan& plan, const std::vector<Route>& old,
                    const std::vector<Device>& devices, const Held& held, Epoch new_epoch,
                    Routing& routing) {
  Holdings all = holdings_of(plan, routing.routes, held);
  const auto add_beside = [&](const Partition& step, const Partition& stage) {
    WorkersOf workers = workers_of(routing.routes);
    if (!may_have_more(step) || stage.replication.votes() || workers[step.name].empty()) return;
    for (const WorkerId& worker : workers[stage.name]) {
      const Device* device = find_device(devices, worker);
      if (device == nullptr || std::ranges::count(workers[step.name], worker) > 0 ||
          !is_eligible(step, *device) || all.more(step, worker) > all.room(*device))
        continue;
      all.add(step, worker);
      add_route(step.name, worker, old, new_epoch, routing.routes);
    }
  };
  const std::vector<Partition>& parts = plan.partitions;
  if (partition::network_decodes(plan)) add_beside(parts[0], parts[1]);
  for (const std::size_t index : {parts.size() - 2, parts.size() - 1}) {
    if (is_tiny_after(parts[index], parts[index - 1])) add_beside(parts[index], parts[index - 1]);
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
    const int replicas = part->replication.regular_holders();
    return seen[route.partition]++ >= replicas + std::ranges::count(helpers, route.partition) &&
           (replicas == 1 || has_copies || part->replication.has_reserves());
  });
  return routes;
}

void add_whole_layers(const Plan& plan, const WorkerId& worker, const std::vector<Route>& old,
                      const std::vector<Device>& devices, const Held& held, Epoch new_epoch,
                      Routing& routing) {
  const Device* device = find_device(devices, worker);
  if (device == nullptr) return;
  std::int64_t free = holdings_of(plan, routing.routes, held).room(*device);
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
  const planning::Placement regular =
      planning::without_reserves(plan, placement_of(routes, devices), devices);
  Holdings held;
  for (const Partition& part : plan.partitions) {
    for (const WorkerId& worker : planning::holders_of(regular, part.name)) held.add(part, worker);
  }
  return held.all();
}

}  // namespace hyps::manager
