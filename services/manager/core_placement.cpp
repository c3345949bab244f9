// The part of the manager's core that keeps each plan's routes up to date.
#include <algorithm>

#include "services/manager/core.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

std::vector<protocol::Route> sorted(std::vector<protocol::Route> routes) {
  // Among the routes of one partition the order means something: the first is asked first.
  std::stable_sort(routes.begin(), routes.end(),
                   [](const auto& a, const auto& b) { return a.partition < b.partition; });
  return routes;
}

bool same_routes(const std::vector<protocol::Route>& a, const std::vector<protocol::Route>& b) {
  return sorted(a) == sorted(b);
}

}  // namespace

const partition::Plan* Core::plan_of(const ModelRecord& model) {
  const auto known = plans_.find(model.plan);
  if (known != plans_.end()) return &known->second;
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

Routing Core::current_routing(const ModelRecord& model) const {
  const auto sent = sent_routes_.find(model.plan);
  if (sent == sent_routes_.end()) return {model.routes, model.problem};
  const Routing& routing = sent->second.routing;
  const bool overdue = now_.steady - sent->second.at >= kResend;
  const bool arrived =
      same_routes(routing.routes, model.routes) && routing.problem == model.problem;
  if (overdue && !arrived) return {model.routes, model.problem};
  return routing;
}

void Core::place_all() {
  std::vector<std::pair<const ModelRecord*, const partition::Plan*>> planned;
  Usage total;
  std::map<ModelName, Usage> by_name;  // A model and its successor share a name.
  const auto count = [&](const ModelRecord& model, const partition::Plan& plan, int times) {
    const Usage usage = usage_of(model, plan);
    total.add(usage, times);
    by_name[model.name].add(usage, times);
  };
  for (const ModelRecord& model : hub_.snapshot().models) {
    const partition::Plan* plan = model.plan.empty() ? nullptr : plan_of(model);
    if (plan == nullptr) continue;
    planned.emplace_back(&model, plan);
    count(model, *plan, 1);
  }
  for (const auto& [model, plan] : planned) {
    Usage others = total;
    others.add(by_name[model->name], -1);
    count(*model, *plan, -1);
    place(*model, *plan, others);
    count(*model, *plan, 1);
  }
  // The same workers and plans would have the same places; but what was said of them may be lost.
  placing_due_.reset();
  for (const auto& [plan, sent] : sent_routes_) {
    const Milliseconds again = sent.at + kResend;
    const bool is_next = !placing_due_ || again < *placing_due_;
    if (again > now_.steady && is_next) placing_due_ = again;
  }
}

std::multiset<PartitionName> Core::late_of(const ModelRecord& model) const {
  std::multiset<PartitionName> late;
  for (const protocol::LatePartition& which : hub_.snapshot().late) {
    if (which.plan == model.plan) late.insert(which.partition);
  }
  return late;
}

Epoch Core::epoch_after(const Routing& routing) const {
  Epoch last = max_epoch_;
  for (const protocol::Route& changed : routing.routes) last = std::max(last, changed.epoch);
  return last + 1;
}

void Core::Usage::add(const Usage& other, int times) {
  for (const auto priority : {&Usage::essential, &Usage::with_helpers, &Usage::with_copies}) {
    for (const auto& [worker, bytes] : other.*priority) (this->*priority)[worker] += times * bytes;
  }
}

Core::Usage Core::usage_of(const ModelRecord& model, const partition::Plan& plan) const {
  const auto routes = current_routing(model).routes;
  return {held_by(plan, essential_routes(plan, routes, {}), hub_.devices()),
          held_by(plan, essential_routes(plan, routes, late_of(model)), hub_.devices()),
          held_by(plan, routes, hub_.devices())};
}

void Core::place(const ModelRecord& model, const partition::Plan& plan, const Usage& others) {
  const Routing current = current_routing(model);
  const auto devices =
      devices_for(partition::has_picture(plan.partitions.front()), hub_.devices_with(model.name));
  Routing wanted = route(plan, current.routes, devices, others.essential, max_epoch_ + 1);
  add_helpers(plan, late_of(model), current.routes, devices, others.with_helpers,
              epoch_after(wanted), wanted);
  const Held& held = others.with_copies;
  const bool is_for_stream = plan.objective == partition::Objective::throughput ||
                             (partition::is_fusable(plan) && objective_of(model) == "throughput");
  if (is_for_stream &&
      (model.wanted_plan_json.empty() || model.options.copies || partition::is_fusable(plan)) &&
      !model.options.has_constraints()) {
    add_copies(plan, current.routes, devices, held, epoch_after(wanted), wanted);
  }

  for (const protocol::SourceWorker& own : hub_.source_workers()) {
    if (own.plan != model.plan) continue;
    add_whole_layers(plan, own.worker, current.routes, devices, held, epoch_after(wanted), wanted);
  }
  complete_fused(plan, current.routes, devices, epoch_after(wanted), wanted);
  if (same_routes(wanted.routes, current.routes) && wanted.problem == current.problem) return;
  max_epoch_ = epoch_after(wanted) - 1;
  log(wanted.problem.empty() ? Log::Level::info : Log::Level::warn, "model.placed",
      {{"model", model.name.text},
       {"partitions", std::to_string(wanted.routes.size())},
       {"problem", wanted.problem}});
  publish(protocol::SetRoutes{model.plan, wanted.routes, wanted.problem});
  sent_routes_[model.plan] = {std::move(wanted), now_.steady};
}

}  // namespace hyps::manager
