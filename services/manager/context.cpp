#include "services/manager/context.hpp"

#include <algorithm>
#include <set>

#include "common/cluster/protocol/steps.hpp"
#include "common/plan/planning/wanted_replication.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

bool is_voted(const ModelRecord& model) {
  const auto replication = planning::wanted_replication(model.spec);
  return replication && replication->votes();
}

bool follows_load(const ModelRecord& model) {
  const protocol::ModelSpec& spec = model.spec;
  const bool may_be_copied = spec.replicas == 1 || is_voted(model);
  return spec.objective.empty() && spec.plan_json.empty() && may_be_copied;
}

}  // namespace

const partition::Plan* Context::plan_of(const ModelRecord& model) {
  if (model.plan.empty()) return nullptr;
  if (const auto known = plans_.find(model.plan); known != plans_.end()) return &known->second;
  auto plan = partition::plan_from_json(model.plan_json);
  if (!plan) {
    log(Log::Level::warn, "plan.unreadable",
        {{"model", model.name.text}, {"error", plan.error().message}});
    return nullptr;
  }
  if (model.spec.any_zone) {
    for (partition::Partition& part : plan->partitions) part.safe_zone = false;
  }
  return &plans_.emplace(model.plan, std::move(*plan)).first->second;
}

partition::Plan Context::as_it_runs(const ModelRecord& model, partition::Plan plan) const {
  if (deployment_of(model).asks_all_replicas) partition::ask_all_replicas(plan);
  const partition::Replication steps = partition::step_replication(plan);
  for (partition::Partition& part : plan.partitions) {
    if (!partition::has_layers(part.kind)) part.replication = steps;
  }
  return plan;
}

void Context::forget_removed_plans() {
  std::erase_if(plans_, [this](const auto& entry) { return !hub.has_plan(entry.first); });
}

std::string Context::objective_of(const ModelRecord& model) const {
  const bool has_stream = follows_load(model) && hub.is_streaming(model.name);
  return has_stream ? "throughput" : model.spec.first_objective();
}

bool Context::expects_stream(const ModelRecord& model) const {
  return follows_load(model) && objective_of(model) == "latency" && hub.devices().size() > 1 &&
         !model.spec.has_constraints();
}

planning::Deployment Context::deployment_of(const ModelRecord& model) const {
  std::set<std::string_view> decoders;
  for (const protocol::WorkerState& worker : hub.snapshot().workers) {
    if (worker.online && worker.info.safe_zone)
      decoders.insert(protocol::decoders_of(worker.info.arithmetic));
  }
  // The references of spot checks may be from any decoder.
  return {.has_constraints = model.spec.has_constraints(),
          .has_manual_cuts = !model.spec.plan_json.empty() && !model.spec.copies,
          .serves_stream = objective_of(model) == "throughput",
          .compares_decoders = (decoders.size() > 1 && is_voted(model)) ||
                               std::ranges::any_of(model.files, is_reference),
          .asks_all_replicas = model.spec.asks_all_replicas()};
}

}  // namespace hyps::manager
