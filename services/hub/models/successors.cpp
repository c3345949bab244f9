#include "services/hub/models/successors.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/protocol/linked_files.hpp"
#include "services/hub/files/files.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/models/versions.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

// A worker that takes turns never has all of it loaded.
constexpr Milliseconds kLoading{120'000};

bool is_loaded(const State& s, const PlanState& plan) {
  return std::all_of(plan.routes.begin(), plan.routes.end(), [&](const auto& entry) {
    const auto* worker = s.workers.find(entry.second.front().worker);
    return worker != nullptr && worker->online && has_loaded(*worker, plan.id, entry.first);
  });
}

bool may_succeed(State& s, const protocol::ModelRecord& successor) {
  const PlanState* plan = s.plans.find(successor.plan);
  const bool is_routed = plan != nullptr && successor.problem.empty() &&
                         std::ranges::all_of(plan->declared(), [&](const auto& part) {
                           return plan->routes.contains(part.name);
                         });
  if (!is_routed) return false;
  return s.plans.note_routed(plan->id, s.now.steady) > kLoading || is_loaded(s, *plan);
}

// First in the store, then here.
void succeed(State& s, Migration& migration, protocol::ModelRecord next) {
  next.state = ModelState::ready;
  next.waits_for = protocol::ModelWait::nothing;
  next.earlier = history_after(s.models.at(next.name), next);
  store::Batch batch = batch_of(Place::model, next);
  batch.deletes.push_back(successor_key(next.name));
  s.io.persist(std::move(batch), [&s, &migration, next](const Status& status) {
    if (!status.ok()) return;
    const protocol::ModelRecord before = s.models.at(next.name);
    s.models.put(Place::model, next);
    s.models.remove_successor(next.name);
    s.io.log(Log::Level::info, "model.succeeded",
             {{"model", next.name.text}, {"plan", next.plan.text}, {"before", before.plan.text}});
    collect_files(s, before.files);
    if (const auto* previous = previous_version(before)) collect_files(s, previous->files);
    migration.requeue_untouched(next.name, next.plan);
    s.due.snapshot = s.due.status = s.due.plans = s.due.schedule = true;
  });
}

}  // namespace

store::Batch batch_of(Place place, const protocol::ModelRecord& record) {
  store::Batch batch;
  batch.sync = true;
  batch.puts.emplace_back(
      place == Place::model ? model_key(record.name) : successor_key(record.name),
      encode_model(record));
  return batch;
}

Place place_of_next(const State& s, const ModelName& name) {
  const auto* model = s.models.find(name);
  return model == nullptr || model->plan.empty() ? Place::model : Place::successor;
}

std::optional<Place> place_planned(const State& s, const ModelName& name,
                                   const std::vector<protocol::FileRef>& files,
                                   const PlanId& plan) {
  const auto* model = s.models.find(name);
  const auto* next = s.models.find(Place::successor, name);
  const bool is_for_model = model != nullptr && model->files == files;
  const bool is_for_next = next != nullptr && next->files == files;
  if (!is_for_next) return is_for_model ? std::optional(Place::model) : std::nullopt;
  const auto damaged = damaged_plans(s);
  const bool mends = is_for_model && model->plan == plan &&
                     std::find(damaged.begin(), damaged.end(), plan) != damaged.end();
  return mends ? Place::model : Place::successor;
}

bool is_same_revision(const protocol::ModelRecord& a, const protocol::ModelRecord& b) {
  return protocol::revision_of(a.files) == protocol::revision_of(b.files);
}

const protocol::ModelRecord& last_deployed(const State& s, const protocol::ModelRecord& model) {
  const auto* next = s.models.find(Place::successor, model.name);
  const bool is_other = next != nullptr && !is_same_revision(model, *next);
  return is_other ? *next : model;
}

bool fits_nowhere(const protocol::ModelRecord& model) {
  return model.state == ModelState::waiting &&
         model.waits_for == protocol::ModelWait::larger_workers;
}

void promote_successors(State& s, Migration& migration) {
  std::vector<protocol::ModelRecord> ready;
  for (const auto& [name, successor] : s.models.successors()) {
    if (may_succeed(s, successor)) ready.push_back(successor);
  }
  for (protocol::ModelRecord& next : ready) succeed(s, migration, std::move(next));
}

}  // namespace hyps::hub
