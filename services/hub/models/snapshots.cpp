#include "services/hub/models/snapshots.hpp"

// What managers are told, and what becomes of plans nobody needs.
#include <algorithm>

#include "services/hub/events.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/picture_sizes.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/tasks/sources.hpp"
#include "services/hub/workers/conditions.hpp"
#include "services/hub/workers/drain.hpp"
#include "services/hub/workers/model_paces.hpp"
#include "services/hub/workers/reputations.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kSnapshotPause{50};

protocol::Snapshot snapshot_of(const State& s) {
  protocol::Snapshot snapshot;
  snapshot.version = s.snapshot_version;
  for (const auto& [id, worker] : s.workers) {
    snapshot.workers.push_back({worker.info, worker.online, worker.known, is_quarantined(s, id)});
  }
  std::map<std::pair<PlanId, PartitionName>, int> wanted;  // further workers
  for (const auto& [which, crowd] : s.crowds) {
    int& workers = wanted[{which.first, protocol::main_stage_of(which.second)}];
    workers = std::max(workers, crowd.wanted);
  }
  for (const auto& [which, workers] : wanted) {
    snapshot.late.insert(snapshot.late.end(), static_cast<std::size_t>(workers),
                         {which.first, which.second});
  }
  const auto add = [&](protocol::ModelRecord record) {
    if (const auto plan = s.plans.find(record.plan); plan != s.plans.end()) {
      const protocol::ModelRecord of_plan = to_record(plan->second);
      record.plan_json = of_plan.plan_json;
      record.bundles = of_plan.bundles;
      record.routes = of_plan.routes;
    }
    snapshot.models.push_back(std::move(record));
  };
  for (const auto& [name, model] : s.models) {
    add(model);
    const auto successor = s.successors.find(name);
    if (successor != s.successors.end() && successor->second.state != "failed") {
      add(successor->second);
    }
  }
  return snapshot;
}

protocol::HubReport report_of(const State& s, const protocol::Snapshot& snapshot) {
  protocol::HubReport report{snapshot.version,
                             protocol::hub_capabilities(),
                             static_cast<double>(s.config.link_mbit) * 125e3,
                             s.disk_usage.sync_rate(),
                             {}};
  for (const auto& model : snapshot.models) {
    const auto demand = s.demands.find(model.name);
    report.models.push_back({protocol::encode_options(model.options),
                             demand != s.demands.end() && demand->second.is_streaming()});
  }
  return report;
}

bool is_needed(const State& s, const PlanState& plan) {
  for (const auto* models : {&s.models, &s.successors}) {
    const auto model = models->find(plan.model);
    if (model != models->end() && model->second.plan == plan.id) return true;
  }
  return std::any_of(s.jobs.begin(), s.jobs.end(),
                     [&](const auto& item) { return item.second.summary.plan == plan.id; });
}

protocol::Paces paces_of(const State& s) {
  protocol::Paces paces;
  for (const auto& [id, worker] : s.workers) {
    if (worker.pace) paces.workers.push_back({id, *worker.pace});
  }
  return paces;
}

void forget(State& s, const PlanId& id) {
  store::Batch batch;
  batch.deletes = {plan_key(id)};
  std::vector<protocol::FileRef> files;
  for (const auto& bundle : s.plans.at(id).bundles) {
    files.insert(files.end(), bundle.files.begin(), bundle.files.end());
  }
  s.plans.erase(id);
  // Should this be lost, the plan is forgotten again after a restart.
  s.persist(std::move(batch), [](const Status&) {});
  collect_files(s, files);
}

}  // namespace

void send_snapshots(State& s) {
  if (!s.snapshot_due || s.now.steady - s.snapshot_sent < kSnapshotPause) return;
  s.snapshot_due = false;
  s.snapshot_sent = s.now.steady;
  // Rises across restarts too, as long as the wall clock does not go back.
  s.snapshot_version = std::max(
      s.snapshot_version + 1, static_cast<std::uint64_t>(std::max<std::int64_t>(0, s.now.unix_ms)));
  if (s.managers.empty()) return;
  const protocol::Snapshot snapshot = snapshot_of(s);
  const protocol::Damaged damaged{damaged_plans(s)};
  const protocol::Paces paces = paces_of(s);
  const protocol::Conditions conditions = conditions_of(s);
  for (const auto& id : s.managers) {
    s.send({bus::Role::manager, id}, damaged);
    s.send({bus::Role::manager, id}, paces);
    s.send({bus::Role::manager, id}, conditions);
    s.send({bus::Role::manager, id}, draining(s));
    s.send({bus::Role::manager, id}, source_workers(s));
    s.send({bus::Role::manager, id}, picture_sizes(s));
    s.send({bus::Role::manager, id}, model_paces(s));
    s.send({bus::Role::manager, id}, report_of(s, snapshot));
    s.send({bus::Role::manager, id}, snapshot);
  }
}

void collect_plans(State& s) {
  std::vector<PlanId> unneeded;
  for (const auto& [id, plan] : s.plans) {
    if (!is_needed(s, plan)) unneeded.push_back(id);
  }
  for (const PlanId& id : unneeded) forget(s, id);
}

}  // namespace hyps::hub
