#include "services/hub/models/plans.hpp"

// What managers say: plans, routes, and that a model cannot be planned.
#include <fmt/format.h>

#include <algorithm>

#include "services/hub/files/files.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/models/versions.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

Status check_bundles(const State& s, const PlanState& plan) {
  for (const auto& bundle : plan.bundles) {
    if (!index_of(plan, bundle.partition)) {
      return Error{ErrorKind::invalid, "bundle " + bundle.partition.text + " is not in the plan"};
    }
    HYPS_CHECK(check_files(s, bundle.files));
  }
  return {};
}

// Other labels or settings can leave a plan's text as it is. Each revision still needs a plan of
// its own, because running jobs must keep their bundles.
PlanId unique_id(const State& s, const PlanState& plan) {
  PlanId longer(plan.id.text + "-" + plan.revision.substr(0, 8));
  const PlanState* known = s.plans.find(plan.id);
  const bool is_taken =
      known != nullptr && known->model == plan.model && known->revision != plan.revision;
  if (is_taken || s.plans.contains(longer)) return longer;
  return plan.id;
}

Result<PlanState> check_set_plan(const State& s, const protocol::SetPlan& set) {
  if (!s.models.contains(set.model)) {
    return Error{ErrorKind::not_found, "no model is called '" + set.model.text + "'"};
  }
  protocol::ModelRecord record;
  record.name = set.model;
  record.plan_json = set.plan_json;
  for (const Place place : {Place::model, Place::successor}) {
    const auto* planned = s.models.find(place, set.model);
    if (planned == nullptr || planned->files != set.model_files) continue;
    record.spec = planned->spec;
    record.plan_revision = revision_name(*planned);
  }
  record.bundles = set.bundles;
  HYPS_TRY(PlanState plan, make_plan_state(record));
  plan.id = unique_id(s, plan);
  if (!place_planned(s, set.model, set.model_files, plan.id)) {
    return Error{ErrorKind::invalid, "the plan was made for different model files; plan again"};
  }
  HYPS_CHECK(check_bundles(s, plan));
  if (const auto* known = s.plans.find(plan.id); known != nullptr) {
    if (known->model != set.model) {
      return Error{ErrorKind::invalid, "the same plan belongs to model " + known->model.text +
                                           "; name the model in it"};
    }
    plan.routes = known->routes;
    plan.runs = known->runs;
  }
  return plan;
}

// Another plan than it had has no workers yet.
protocol::ModelRecord with_plan(protocol::ModelRecord model, const PlanId& plan) {
  if (std::exchange(model.plan, plan) == plan) return model;
  model.state = ModelState::waiting;
  model.waits_for = protocol::ModelWait::workers;
  model.problem = "waits for workers";
  return model;
}

// Another plan for a model that answers: a better one, which succeeds it.
bool is_better_plan(Place place, const protocol::ModelRecord& model, const PlanId& plan) {
  return place == Place::model && !model.plan.empty() && model.plan != plan &&
         model.state == ModelState::ready;
}

void on_plan_written(State& s, Migration& migration, Place place,
                     const std::shared_ptr<PlanState>& plan,
                     const std::vector<protocol::FileRef>& model_files, const Status& status) {
  const auto* model = s.models.find(place, plan->model);
  if (!status.ok() || model == nullptr || model->files != model_files) return;
  s.io.log(Log::Level::info, "plan.set", {{"model", plan->model.text}, {"plan", plan->id.text}});
  s.models.put(place, with_plan(*model, plan->id));
  s.plans.put(std::move(*plan));
  if (place == Place::model) migration.requeue_untouched(model->name, model->plan);
  s.due.snapshot = s.due.status = s.due.plans = s.due.schedule = true;
}

// SetPlan has no request number, so the refusal names the plan by the digest of its text.
void refuse_plan(State& s, const Peer& manager, const Digest& plan, const Error& error) {
  s.io.log(Log::Level::warn, "request.refused",
           {{"peer", bus::to_string(manager)}, {"error", error.message}});
  s.io.send(manager, protocol::Refused{0, plan, 0, to_string(error.kind), error.message});
}

}  // namespace

void on_set_plan(State& s, Migration& migration, const Peer& manager,
                 const protocol::SetPlan& set) {
  auto plan = check_set_plan(s, set);
  const Digest digest = digest_of(set.plan_json);
  if (!plan.ok())
    return refuse_plan(s, manager, digest, plan.error().about("plan of " + set.model.text));
  Place place = *place_planned(s, set.model, set.model_files, plan->id);
  const protocol::ModelRecord& model = *s.models.find(place, set.model);
  const bool same = model.plan == plan->id && s.plans.contains(plan->id) &&
                    encode_model(to_record(*plan)) == encode_model(to_record(s.plans.at(plan->id)));
  if (same) return;
  if (is_better_plan(place, model, plan->id)) {
    place = Place::successor;
    // It has the model's own plan until this is written.
    if (s.models.find(place, set.model) == nullptr) s.models.put(place, model);
  }
  store::Batch batch = batch_of(place, with_plan(model, plan->id));
  batch.puts.emplace_back(plan_key(plan->id), encode_model(to_record(*plan)));
  const auto shared = std::make_shared<PlanState>(std::move(plan).value());
  s.io.persist(std::move(batch), [&s, &migration, manager, digest, place, shared,
                                  files = set.model_files](const Status& status) {
    if (!status.ok()) refuse_plan(s, manager, digest, status.error());
    on_plan_written(s, migration, place, shared, files, status);
  });
}

namespace {

// A worker that keeps its route keeps its epoch or gets a higher one; one that is new gets one
// above all that the partition ever had, so that results of former holders are known by it.
Status check_epoch(const PlanState& plan, const protocol::Route& route) {
  const auto old = plan.routes.find(route.partition);
  if (old == plan.routes.end()) return {};
  for (const auto& before : old->second) {
    const bool same = before.worker == route.worker;
    const bool kept = route_to(plan, route.partition, route.worker) != nullptr;
    const bool lower = route.epoch < before.epoch;
    if (same ? lower : !kept && (lower || route.epoch == before.epoch)) {
      return Error{ErrorKind::invalid, fmt::format("the epoch of {} must rise above {}",
                                                   route.partition.text, before.epoch)};
    }
  }
  return {};
}

Status check_routes(const State& s, const PlanState& plan, const protocol::SetRoutes& set) {
  std::set<std::pair<PartitionName, WorkerId>> seen;
  for (const auto& route : set.routes) {
    if (!is_valid_name(route.partition.text) || !index_of(plan, route.partition) ||
        !seen.emplace(route.partition, route.worker).second) {
      return Error{ErrorKind::invalid,
                   fmt::format("the route of {} to {} is not in the plan, or is given twice",
                               route.partition.text, route.worker.text)};
    }
    if (!is_valid_name(route.worker.text)) {
      return Error{ErrorKind::invalid,
                   "a route to '" + route.worker.text + "', which is not a valid worker name"};
    }
    const auto* worker = s.workers.find(route.worker);
    const auto& partition = plan.plan.partitions[*index_of(plan, route.partition)];
    // One that it has already leads nowhere, and must not keep the others from being changed.
    const bool is_new = route_to(plan, route.partition, route.worker) == nullptr;
    if (is_new && worker != nullptr &&
        obstacle_to(*worker, partition) == planning::Obstacle::zone) {
      return Error{ErrorKind::invalid, "worker " + route.worker.text +
                                           " is not in the safe zone, where " +
                                           route.partition.text + " belongs"};
    }
    HYPS_CHECK(check_epoch(plan, route));
  }
  return {};
}

bool every_partition_routed(const PlanState& plan, const protocol::SetRoutes& set) {
  std::set<PartitionName> routed;
  for (const auto& route : set.routes) routed.insert(route.partition);
  return routed.size() == plan.declared().size();
}

// The model as it is with these routes, and its successor; those that have the plan.
std::map<Place, protocol::ModelRecord> with_routes(const State& s, const PlanState& plan,
                                                   const protocol::SetRoutes& set) {
  std::map<Place, protocol::ModelRecord> updated;
  const bool is_routed = every_partition_routed(plan, set);
  for (const Place place : {Place::model, Place::successor}) {
    const auto* record = s.models.find(place, plan.model);
    if (record == nullptr || record->plan != set.plan) continue;
    protocol::ModelRecord& model = updated[place] = *record;
    const bool is_ready = place == Place::model && set.problem.empty() && is_routed;
    model.state = is_ready ? ModelState::ready : ModelState::waiting;
    model.problem = set.problem;
    if (set.problem.empty() && !is_routed) model.problem = "not every partition has a worker";
    model.waits_for =
        model.problem.empty() ? protocol::ModelWait::nothing : protocol::ModelWait::larger_workers;
  }
  return updated;
}

void append(store::Batch& batch, store::Batch more) {
  std::move(more.puts.begin(), more.puts.end(), std::back_inserter(batch.puts));
  std::move(more.deletes.begin(), more.deletes.end(), std::back_inserter(batch.deletes));
}

void on_routes_written(State& s, Attempts& attempts, const protocol::SetRoutes& set,
                       const std::map<Place, protocol::ModelRecord>& updated,
                       const Status& status) {
  const PlanState* plan = s.plans.find(set.plan);
  if (!status.ok() || plan == nullptr) return;
  s.plans.set_routes(set.plan, set.routes);
  s.managers.refused_routes.erase(plan->model);
  for (const auto& [place, now] : updated) {
    const auto* model = s.models.find(place, plan->model);
    if (model != nullptr && model->plan == set.plan) s.models.put(place, now);
  }
  attempts.revoke_moved(*plan);
  s.due.snapshot = s.due.status = s.due.plans = s.due.schedule = true;
}

void refuse_routes(State& s, const Peer& manager, const PlanId& id, const Error& error) {
  s.io.refuse(manager, 0, error);
  const PlanState* plan = s.plans.find(id);
  if (plan == nullptr) return;
  s.managers.refused_routes.put(plan->model, "the hub refused its routes: " + error.message,
                                s.now.steady);
  s.due.status = true;
}

}  // namespace

void on_set_routes(State& s, Attempts& attempts, const Peer& manager,
                   const protocol::SetRoutes& set) {
  const PlanState* plan = s.plans.find(set.plan);
  if (plan == nullptr) {
    return s.io.refuse(manager, 0, {ErrorKind::not_found, "no plan is called " + set.plan.text});
  }
  if (const Status status = check_routes(s, *plan, set); !status.ok()) {
    return refuse_routes(s, manager, set.plan, status.error());
  }
  protocol::ModelRecord record = to_record(*plan);
  record.routes = set.routes;
  store::Batch batch;
  batch.sync = true;
  batch.puts.emplace_back(plan_key(set.plan), encode_model(record));
  const auto updated = with_routes(s, *plan, set);
  for (const auto& [place, model] : updated) append(batch, batch_of(place, model));
  s.io.persist(std::move(batch), [&s, &attempts, manager, set, updated](const Status& status) {
    if (!status.ok()) refuse_routes(s, manager, set.plan, status.error());
    on_routes_written(s, attempts, set, updated, status);
  });
}

void on_model_failed(State& s, Migration& migration, const Peer& manager,
                     const protocol::ModelFailed& failed) {
  const auto place = place_planned(s, failed.model, failed.model_files, {});
  if (!place) {
    return s.io.refuse(manager, 0, {ErrorKind::not_found, "no such model: " + failed.model.text});
  }
  const protocol::ModelRecord& model = *s.models.find(*place, failed.model);
  if (!model.plan.empty()) return;                      // of a former deployment: it came late
  if (failed.waits_for == protocol::ModelWait::plan) {  // The manager is still at work.
    if (s.managers.phases.of(model.name, s.now.steady) != failed.problem) s.due.status = true;
    return s.managers.phases.put(model.name, failed.problem, s.now.steady);
  }
  if (s.managers.phases.erase(model.name)) s.due.status = true;
  protocol::ModelRecord updated = model;
  const bool is_permanent = failed.waits_for == protocol::ModelWait::nothing;
  updated.waits_for = failed.waits_for;
  updated.state = is_permanent ? ModelState::failed : ModelState::waiting;
  updated.problem = failed.problem;
  if (updated.state == model.state && updated.problem == model.problem) return;
  const bool is_over = is_permanent && place == Place::successor;
  if (is_over) updated.files.clear();
  s.io.persist(batch_of(*place, updated),
               [&s, &migration, failed, place, is_over, updated](const Status& status) {
                 const auto* found = s.models.find(*place, failed.model);
                 if (!status.ok() || found == nullptr || found->files != failed.model_files) return;
                 s.models.put(*place, updated);
                 s.due.snapshot = s.due.status = true;
                 s.io.log(Log::Level::warn, "model.problem",
                          {{"model", failed.model.text}, {"problem", failed.problem}});
                 if (is_over) return collect_files(s, failed.model_files);
                 if (updated.state == ModelState::failed)
                   migration.fail_waiting(failed.model, failed.problem);
               });
}

}  // namespace hyps::hub
