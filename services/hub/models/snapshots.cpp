#include "services/hub/models/snapshots.hpp"

// What managers are told, and what becomes of plans nobody needs.
#include <algorithm>

#include "services/hub/files/files.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kSnapshotPause{50};

// One entry for each extra worker, the most urgent first: the backups for failing workers, by their
// latest failure. Jobs fail without those, whereas a backlog only delays them.
std::vector<protocol::LatePartition> requests_for_workers(const State& s) {
  std::map<PartitionKey, int> wanted;
  for (const auto& [key, crowd] : s.crowds) {
    int& count = wanted[{key.first, protocol::main_stage_of(key.second)}];
    count = std::max(count, crowd.wanted);
  }
  const auto first_worker_failed_at = [&](const PartitionKey& key) -> std::optional<Milliseconds> {
    const PlanState* plan = s.plans.find(key.first);
    if (plan == nullptr || plan->routes_of(key.second).empty()) return std::nullopt;
    const Worker* first = s.workers.find(plan->routes_of(key.second).front().worker);
    return first == nullptr ? std::nullopt : s.health.failed_at(*first, *plan, key.second);
  };
  std::multimap<std::optional<Milliseconds>, protocol::LatePartition, std::greater<>> by_urgency;
  for (const auto& [key, count] : wanted) {
    for (int i = 0; i < count; ++i)
      by_urgency.insert(
          {i == 0 ? first_worker_failed_at(key) : std::nullopt, {key.first, key.second}});
  }
  std::vector<protocol::LatePartition> requests;
  for (const auto& [failed_at, request] : by_urgency) requests.push_back(request);
  return requests;
}

// The workers whose sources have sent images lately, with the latency plans of those models.
std::vector<protocol::SourceWorker> source_workers(const State& s) {
  std::vector<protocol::SourceWorker> found;
  for (const auto& [id, plan] : s.plans) {
    if (!plan.policy.follows_sources) continue;
    for (const auto& [worker, last] : s.models.usage(plan.model).source_workers) {
      if (s.now.steady - last <= ModelCatalog::kSourceMemory) found.push_back({id, worker});
    }
  }
  return found;
}

protocol::ModelReport report_of(const State& s, const protocol::ModelRecord& model) {
  const auto& usage = s.models.usage(model.name);
  protocol::ModelReport report{model.name, usage.demand.is_streaming(),
                               static_cast<std::uint64_t>(usage.reported_image_bytes)};
  for (const auto& [id, worker] : s.workers) {
    const auto speeds = model_gflops_of(worker);
    if (const double* gflops = lookup(speeds, model.name)) report.paces.push_back({id, *gflops});
  }
  if (const PlanState* plan = s.plans.find(model.plan))
    report.costs = observed_costs(s.workers, *plan);
  for (const auto& [key, failure] : s.health.avoided()) {
    if (failure.model == model.name) report.avoided.push_back(key.first);
  }
  return report;
}

protocol::Snapshot snapshot_of(const State& s) {
  protocol::Snapshot snapshot;
  snapshot.version = s.managers.snapshot_version;
  for (const Worker& worker : s.workers.devices()) {
    const WorkerId& id = worker.info.id;
    snapshot.workers.push_back({worker.info, worker.online, worker.known,
                                s.workers.is_quarantined(id), worker.draining,
                                s.refused.contains({bus::Role::worker, id.text}), worker.pace,
                                worker.condition.value_or(protocol::Condition())});
  }
  snapshot.late = requests_for_workers(s);
  snapshot.damaged = damaged_plans(s);
  snapshot.source_workers = source_workers(s);
  snapshot.hub = {static_cast<double>(s.config.link_mbit) * 125e3, s.io.disk_usage().sync_rate(),
                  s.config.machine, s.config.cores};
  const auto add = [&](protocol::ModelRecord record) {
    if (const auto* plan = s.plans.find(record.plan); plan != nullptr) {
      const protocol::ModelRecord of_plan = to_record(*plan);
      record.plan_json = of_plan.plan_json;
      record.bundles = of_plan.bundles;
      record.routes = of_plan.routes;
    }
    snapshot.models.push_back(std::move(record));
  };
  for (const auto& [name, model] : s.models) {
    add(model);
    snapshot.reports.push_back(report_of(s, model));
    const auto* successor = s.models.find(Place::successor, name);
    if (successor != nullptr && successor->state != ModelState::failed) add(*successor);
  }
  return snapshot;
}

bool is_needed(const State& s, const PlanState& plan) {
  for (const Place place : {Place::model, Place::successor}) {
    const auto* model = s.models.find(place, plan.model);
    if (model != nullptr && model->plan == plan.id) return true;
  }
  return std::ranges::any_of(s.jobs.active(),
                             [&](const auto& item) { return item.second.plan() == &plan; });
}

void forget(State& s, const PlanId& id) {
  std::vector<protocol::FileRef> files;
  for (const auto& bundle : s.plans.at(id).bundles) {
    files.insert(files.end(), bundle.files.begin(), bundle.files.end());
  }
  s.plans.remove(id);
  // Should this be lost, the plan is forgotten again after a restart.
  s.io.erase({plan_key(id)});
  collect_files(s, files);
}

// A manager's hello names its process.
void watch_for_twins(State& s, const Peer& manager, const protocol::ServiceHello& hello) {
  ManagerTwins& twins = s.managers.twins;
  twins.expire(s.now.steady);
  if (twins.on_hello(manager.id, hello.id, s.now.steady)) {
    s.io.log(Log::Level::warn, "manager.twins",
             {{"manager", manager.id}, {"why", "two processes have this name"}});
  }
  const bool has_twins = !twins.ids(s.now.steady).empty();
  if (std::exchange(s.managers.shows_twins, has_twins) != has_twins) s.due.status = true;
}

}  // namespace

void send_snapshots(State& s) {
  if (!s.due.snapshot || s.now.steady < s.managers.next_snapshot) return;
  s.due.snapshot = false;
  s.managers.next_snapshot = s.now.steady + kSnapshotPause;
  // Rises across restarts too, as long as the wall clock does not go back.
  s.managers.snapshot_version =
      std::max(s.managers.snapshot_version + 1,
               static_cast<std::uint64_t>(std::max<std::int64_t>(0, s.now.unix_ms)));
  if (s.managers.online.empty()) return;
  const protocol::Snapshot snapshot = snapshot_of(s);
  for (const auto& id : s.managers.online) s.io.send({bus::Role::manager, id}, snapshot);
}

void collect_plans(State& s) {
  std::vector<PlanId> unneeded;
  for (const auto& [id, plan] : s.plans) {
    if (!is_needed(s, plan)) unneeded.push_back(id);
  }
  for (const PlanId& id : unneeded) forget(s, id);
}

void on_manager_hello(State& s, const Peer& manager, const protocol::ServiceHello& hello) {
  constexpr std::size_t kMaxManagers = 16;
  if (s.managers.online.size() >= kMaxManagers && !s.managers.online.contains(manager.id)) return;
  if (s.managers.online.insert(manager.id).second) s.due.status = true;
  s.managers.next_snapshot = s.now.steady;
  s.due.snapshot = true;
  watch_for_twins(s, manager, hello);
  if (s.managers.phases.expire(s.now.steady)) s.due.status = true;
  if (s.managers.refused_routes.expire(s.now.steady)) s.due.status = true;
}

void on_manager_offline(State& s, const Peer& manager) { s.managers.online.erase(manager.id); }

}  // namespace hyps::hub
