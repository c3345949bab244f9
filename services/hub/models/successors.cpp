#include "services/hub/models/successors.hpp"

#include <algorithm>
#include <utility>

#include "services/hub/files/files.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/plans.hpp"
#include "services/hub/records/keys.hpp"

namespace hyps::hub {

namespace {

// A worker that takes turns never has all of it loaded.
constexpr Milliseconds kLoading{120'000};

bool is_same_deployment(const protocol::ModelRecord& a, const protocol::ModelRecord& b) {
  return a.files == b.files && a.options == b.options && a.wanted_plan_json == b.wanted_plan_json &&
         a.wanted_replication == b.wanted_replication && a.wanted_objective == b.wanted_objective;
}

bool is_loaded(const State& s, const PlanState& plan) {
  return std::all_of(plan.routes.begin(), plan.routes.end(), [&](const auto& entry) {
    const auto worker = s.workers.find(entry.second.front().worker);
    return worker != s.workers.end() && worker->second.online &&
           has_loaded(worker->second, plan.id, entry.first);
  });
}

bool may_succeed(State& s, const protocol::ModelRecord& successor) {
  PlanState* plan = s.find_plan(successor.plan);
  const bool is_routed = plan != nullptr && successor.problem.empty() &&
                         std::ranges::all_of(plan->declared(), [&](const auto& part) {
                           return plan->routes.contains(part.name);
                         });
  if (!is_routed) return false;
  if (!plan->routed_since) plan->routed_since = s.now.steady;
  return is_loaded(s, *plan) || s.now.steady - *plan->routed_since > kLoading;
}

// First in the store, then here.
void succeed(State& s, protocol::ModelRecord next) {
  next.state = "ready";
  store::Batch batch = model_batch(next);
  batch.deletes.push_back(successor_key(next.name));
  s.persist(std::move(batch), [&s, next](const Status& status) {
    if (!status.ok()) return;
    const protocol::ModelRecord before = std::exchange(s.models.at(next.name), next);
    s.successors.erase(next.name);
    s.log(Log::Level::info, "model.succeeded",
          {{"model", next.name.text}, {"plan", next.plan.text}, {"before", before.plan.text}});
    collect_files(s, before.files);
    unbind_untouched_jobs(s, next.name, next.plan);
    s.snapshot_due = s.status_due = s.plans_due = s.schedule_due = true;
  });
}

}  // namespace

protocol::ModelRecord* find_record(State& s, Place place, const ModelName& name) {
  auto& records = place == Place::model ? s.models : s.successors;
  const auto at = records.find(name);
  return at == records.end() ? nullptr : &at->second;
}

store::Batch batch_of(Place place, const protocol::ModelRecord& record) {
  if (place == Place::model) return model_batch(record);
  store::Batch batch;
  batch.sync = true;
  batch.puts.emplace_back(successor_key(record.name), encode_model(record));
  return batch;
}

Place place_of_next(const State& s, const ModelName& name) {
  const auto model = s.models.find(name);
  return model == s.models.end() || model->second.plan.empty() ? Place::model : Place::successor;
}

std::optional<Place> place_planned(const State& s, const ModelName& name,
                                   const std::vector<protocol::FileRef>& files,
                                   const PlanId& plan) {
  const auto model = s.models.find(name);
  const auto next = s.successors.find(name);
  const bool is_for_model = model != s.models.end() && model->second.files == files;
  const bool is_for_next = next != s.successors.end() && next->second.files == files;
  if (!is_for_next) return is_for_model ? std::optional(Place::model) : std::nullopt;
  const auto damaged = damaged_plans(s);
  const bool mends = is_for_model && model->second.plan == plan &&
                     std::find(damaged.begin(), damaged.end(), plan) != damaged.end();
  return mends ? Place::model : Place::successor;
}

const protocol::ModelRecord& last_deployed(const State& s, const protocol::ModelRecord& model) {
  const auto next = s.successors.find(model.name);
  const bool is_other = next != s.successors.end() && !is_same_deployment(model, next->second);
  return is_other ? next->second : model;
}

bool fits_nowhere(const protocol::ModelRecord& model) {
  if (model.state != "waiting") return false;
  if (model.plan.empty()) return model.problem.starts_with(protocol::kFitsNowhere);
  return !model.problem.empty() && model.problem != protocol::kWaitsForWorkers;
}

void promote_successors(State& s) {
  std::vector<protocol::ModelRecord> ready;
  for (const auto& [name, successor] : s.successors) {
    if (may_succeed(s, successor)) ready.push_back(successor);
  }
  for (protocol::ModelRecord& next : ready) succeed(s, std::move(next));
}

}  // namespace hyps::hub
