#include "services/manager/context.hpp"

#include <algorithm>
#include <set>

#include "common/cluster/protocol/split_streams.hpp"
#include "common/cluster/protocol/steps.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

bool is_voted(const ModelRecord& model) {
  const auto replication = partition::replication_from_json(model.wanted_replication);
  return replication && replication->votes();
}

bool may_copy_votes(const HubView& hub) {
  return hub.capabilities().has(protocol::capability::kSplitStreams);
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
  if (model.options.any_zone) {
    for (partition::Partition& part : plan->partitions) part.safe_zone = false;
  }
  return &plans_.emplace(model.plan, std::move(*plan)).first->second;
}

void Context::forget_removed_plans() {
  std::erase_if(plans_, [this](const auto& entry) { return !hub.has_plan(entry.first); });
}

std::string Context::objective_of(const ModelRecord& model) const {
  const std::string wanted = model.wanted_objective.empty() ? "latency" : model.wanted_objective;
  const bool may_be_copied =
      model.wanted_replication.empty() || (is_voted(model) && may_copy_votes(hub));
  const bool follows_load = wanted == "latency" && !model.options.fixed_objective &&
                            model.wanted_plan_json.empty() && may_be_copied;
  return follows_load && hub.is_streaming(model.name) ? "throughput" : wanted;
}

planning::Policy Context::policy_of(const ModelRecord& model, const partition::Plan& plan) const {
  return planning::policy_for(
      plan, {.has_constraints = model.options.has_constraints(),
             .has_manual_cuts = !model.wanted_plan_json.empty() && !model.options.copies,
             .serves_stream = objective_of(model) == "throughput",
             .may_copy_votes = may_copy_votes(hub)});
}

// A network that decodes hides whether a different vote is due to the decoder or to the layers.
// Spot checks also need the decoded image, because their reference may be from another decoder.
protocol::Capabilities Context::capabilities_for(const ModelRecord& model) const {
  std::set<std::string_view> decoders;
  for (const protocol::WorkerState& worker : hub.snapshot().workers) {
    if (worker.online && worker.info.safe_zone)
      decoders.insert(protocol::decoders_of(worker.info.arithmetic));
  }
  protocol::Capabilities usable = hub.capabilities();
  if ((decoders.size() > 1 && is_voted(model)) || std::ranges::any_of(model.files, is_reference))
    std::erase(usable.names, protocol::capability::kSplitStreams);
  return usable;
}

}  // namespace hyps::manager
