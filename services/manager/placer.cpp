#include "services/manager/placer.hpp"

#include <algorithm>
#include <span>

#include "services/manager/tuning.hpp"

namespace hyps::manager {

using protocol::ModelRecord;
using protocol::Route;
using Shape = planning::Policy::Shape;

namespace {

// The order matters only within a partition, whose first route is asked first.
bool are_equivalent(Routing a, Routing b) {
  std::ranges::stable_sort(a.routes, std::less(), &Route::partition);
  std::ranges::stable_sort(b.routes, std::less(), &Route::partition);
  return a == b;
}

std::vector<Route> without_draining(std::vector<Route> routes,
                                    const std::vector<protocol::WorkerState>& workers) {
  for (const protocol::WorkerState& worker : workers) {
    if (!worker.draining) continue;
    std::erase_if(routes, [&](const Route& route) { return route.worker == worker.info.id; });
  }
  return routes;
}

}  // namespace

void Placer::on_cluster_changed() {
  due_ = c_.now;
  for (const ModelRecord& model : c_.hub.snapshot().models)
    max_epoch_ = highest_epoch(model.routes);
}

void Placer::reconcile() {
  std::erase_if(sent_, [this](const auto& entry) { return !c_.hub.has_plan(entry.first); });
  std::erase_if(streams_, [this](const auto& entry) { return !c_.hub.has_model(entry.first); });
  if (!due_ || c_.now < *due_ || !knows_all_workers()) return;
  place_all();
  // An unchanged cluster would get the same routes, but their messages may have been lost.
  due_.reset();
  for (const auto& [plan, sent] : sent_) {
    const Milliseconds again = sent.at + tuning::kResendInterval;
    if (again > c_.now && (!due_ || again < *due_)) due_ = again;
  }
}

// A worker of which a new hub has not heard yet is probably there, with its weights loaded.
bool Placer::knows_all_workers() const {
  const auto& workers = c_.hub.snapshot().workers;
  return c_.has_settled() ||
         (!workers.empty() && std::ranges::all_of(workers, &protocol::WorkerState::known));
}

void Placer::place_all() {
  std::vector<std::pair<const ModelRecord*, const partition::Plan*>> planned;
  Usage total;
  std::map<ModelName, Usage> by_name;  // A model and its successor share a name.
  const auto count = [&](const ModelRecord& model, const partition::Plan& plan, int times) {
    const Usage usage = usage_of(model, plan);
    total.add(usage, times);
    by_name[model.name].add(usage, times);
  };
  for (const ModelRecord& model : c_.hub.snapshot().models) {
    const partition::Plan* plan = c_.plan_of(model);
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
}

void Placer::place(const ModelRecord& model, const partition::Plan& plan, const Usage& others) {
  const Routing current = current_routing(model);
  Routing wanted = wanted_routing(
      model, plan, current.routes.empty() ? former_routes(model) : current.routes, others);
  if (plan.objective == partition::Objective::throughput)
    streams_[model.name] = {model.plan, wanted.routes};
  if (are_equivalent(wanted, current)) return;
  max_epoch_ = highest_epoch(wanted.routes);
  c_.log(wanted.problem.empty() ? Log::Level::info : Log::Level::warn, "model.placed",
         {{"model", model.name.text},
          {"partitions", std::to_string(wanted.routes.size())},
          {"problem", wanted.problem}});
  c_.publish(protocol::SetRoutes{model.plan, wanted.routes, wanted.problem});
  sent_[model.plan] = {std::move(wanted), c_.now};
}

Routing Placer::wanted_routing(const ModelRecord& model, partition::Plan plan,
                               const std::vector<Route>& old, const Usage& others) const {
  const planning::Policy policy = c_.policy_of(model, plan);
  plan = c_.as_it_runs(model, std::move(plan));
  const auto devices = policy.restrict(c_.hub.devices_with(model.name));
  Routing wanted = route(plan, old, devices, others.essential, max_epoch_ + 1);
  const auto new_epoch = [&] { return highest_epoch(wanted.routes) + 1; };
  const auto copy = [&] {
    if (policy.has_copies) add_copies(plan, old, devices, others.with_copies, new_epoch(), wanted);
  };
  const auto help = [&](std::span<const PartitionName> late, const Held& held) {
    add_helpers(plan, late, old, devices, held, new_epoch(), wanted);
  };
  const auto give_whole_layers = [&](const WorkerId& worker) {
    add_whole_layers(plan, worker, old, devices, others.with_copies, new_epoch(), wanted);
  };

  // A backlog always waits at a pipeline's first stage, whose helpers would displace later copies.
  if (policy.shape != Shape::uncut) copy();
  // The most urgent request in the cluster may displace the helpers of other models.
  const std::vector<PartitionName> late = late_of(model);
  const bool is_most_urgent = !late.empty() && c_.hub.snapshot().late.front().plan == model.plan;
  help(std::span(late).first(is_most_urgent ? 1 : 0), others.essential);
  help(std::span(late).subspan(is_most_urgent ? 1 : 0), others.with_helpers);
  if (policy.shape == Shape::uncut) copy();

  for (const protocol::SourceWorker& own : c_.hub.snapshot().source_workers) {
    if (own.plan == model.plan) give_whole_layers(own.worker);
  }
  if (policy.shape == Shape::regions) {
    for (const planning::Device& device : devices) give_whole_layers(device.id);
  }
  complete_fused(plan, old, devices, new_epoch(), wanted);
  if (policy.is_pipeline && policy.has_copies)
    add_tiny_steps(plan, old, devices, others.with_copies, new_epoch(), wanted);
  // A model runs without its reserves, so they do not hold up a drain.
  add_reserves(plan, without_draining(old, c_.hub.snapshot().workers), devices, others.with_copies,
               new_epoch(), wanted);
  if (!wanted.problem.empty() && c_.hub.omits_unlike_workers(model.name))
    wanted.problem +=
        "; with --fast, only workers with equal processors and systems can vote together";
  return wanted;
}

Routing Placer::current_routing(const ModelRecord& model) const {
  Routing shown{model.routes, model.problem};
  const auto sent = sent_.find(model.plan);
  if (sent == sent_.end()) return shown;
  const auto& [routing, at] = sent->second;
  const bool is_lost = c_.now - at >= tuning::kResendInterval && !are_equivalent(routing, shown);
  return is_lost ? shown : routing;
}

std::vector<Route> Placer::former_routes(const ModelRecord& model) {
  const auto former = streams_.find(model.name);
  if (former == streams_.end() || former->second.plan != model.plan) return {};
  std::vector<Route> routes = former->second.routes;
  for (Route& route : routes) route.epoch = ++max_epoch_;
  return routes;
}

void Placer::Usage::add(const Usage& other, int times) {
  for (const auto priority : {&Usage::essential, &Usage::with_helpers, &Usage::with_copies}) {
    for (const auto& [worker, bytes] : other.*priority) (this->*priority)[worker] += times * bytes;
  }
}

Placer::Usage Placer::usage_of(const ModelRecord& model, const partition::Plan& stored) const {
  partition::Plan plan = stored;
  if (c_.deployment_of(model).asks_all_replicas) partition::ask_all_replicas(plan);
  const auto routes = current_routing(model).routes;
  const auto& devices = c_.hub.devices();
  return {held_by(plan, essential_routes(plan, routes, {}), devices),
          held_by(plan, essential_routes(plan, routes, late_of(model)), devices),
          held_by(plan, routes, devices)};
}

std::vector<PartitionName> Placer::late_of(const ModelRecord& model) const {
  std::vector<PartitionName> late;
  for (const protocol::LatePartition& one : c_.hub.snapshot().late) {
    if (one.plan == model.plan) late.push_back(one.partition);
  }
  return late;
}

Epoch Placer::highest_epoch(const std::vector<Route>& routes) const {
  Epoch highest = max_epoch_;
  for (const Route& one : routes) highest = std::max(highest, one.epoch);
  return highest;
}

}  // namespace hyps::manager
