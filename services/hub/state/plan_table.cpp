#include "services/hub/state/plan_table.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/plan/partition/overlaps.hpp"

namespace hyps::hub {

namespace {

// Appends the numbered tasks of each region partition, and sets the order of dispatch.
void add_fanouts(partition::Plan& plan, PlanState& state) {
  const std::size_t declared = plan.partitions.size();
  state.order = {0};
  for (std::size_t index = 1; index < declared; index += 2) {
    const partition::Partition region = plan.partitions[index];
    PlanState::Fanout fanout{index, plan.partitions.size(), {plan.partitions[index + 1]}};
    auto& inputs = fanout.joins.front().inputs;
    inputs.resize(inputs.size() - region.outputs.size());
    for (int number = 0; number < region.max_regions; ++number) {
      partition::Partition task = region;
      partition::Partition join = fanout.joins.back();
      task.name.text = protocol::numbered(region.name.text, number);
      task.layers.clear();
      for (cnn::Value& output : task.outputs) {
        output.name = protocol::numbered(output.name, number);
        state.producer[output.name] = plan.partitions.size();
        join.inputs.push_back(output);
      }
      state.order.push_back(plan.partitions.size());
      plan.partitions.push_back(std::move(task));
      fanout.joins.push_back(std::move(join));
    }
    state.order.push_back(index + 1);
    state.fanouts.push_back(std::move(fanout));
  }
}

partition::Partition whole_image_task(const partition::Plan& plan) {
  partition::Partition task = plan.partitions.back();
  task.name.text = plan.partitions.front().name.text + "+" + task.name.text;
  task.inputs = plan.partitions.front().inputs;
  return task;
}

}  // namespace

PartitionName declared_name(const PartitionName& task) {
  return PartitionName(task.text.substr(0, task.text.find('[')));
}

const PlanState::Fanout* PlanState::fanout_of(std::size_t index) const {
  for (const Fanout& fanout : fanouts) {
    const bool is_numbered =
        index >= fanout.first && index - fanout.first + 1 < fanout.joins.size();
    if (is_numbered || index == fanout.region) return &fanout;
  }
  return nullptr;
}

const cnn::Value* find_output(const PlanState& plan, const std::string& tensor) {
  const auto producer = plan.producer.find(tensor);
  if (producer == plan.producer.end()) return nullptr;
  const auto& outputs = plan.plan.partitions[producer->second].outputs;
  const auto found = std::ranges::find(outputs, tensor, &cnn::Value::name);
  return found == outputs.end() ? nullptr : &*found;
}

std::optional<std::size_t> index_of(const PlanState& plan, const PartitionName& partition) {
  const auto& partitions = plan.plan.partitions;
  const auto at = std::find_if(partitions.begin(), partitions.end(),
                               [&](const auto& candidate) { return candidate.name == partition; });
  if (at == partitions.end()) return std::nullopt;
  return static_cast<std::size_t>(at - partitions.begin());
}

const std::vector<protocol::Route>& PlanState::routes_of(const PartitionName& name) const {
  static const std::vector<protocol::Route> none;
  const PartitionName& declared = has_regions() ? declared_name(name) : name;
  const auto* found = lookup(joined_routes.contains(declared) ? joined_routes : routes, declared);
  return found == nullptr ? none : *found;
}

const protocol::Route* route_to(const PlanState& plan, const PartitionName& partition,
                                const WorkerId& worker) {
  const auto& routes = plan.routes_of(partition);
  const auto at = std::ranges::find(routes, worker, &protocol::Route::worker);
  return at == routes.end() ? nullptr : &*at;
}

bool has_tensor(const std::vector<cnn::Value>& values, const std::string& tensor) {
  return std::ranges::find(values, tensor, &cnn::Value::name) != values.end();
}

void PlanState::set_routes(const std::vector<protocol::Route>& all) {
  routes.clear();
  for (const auto& route : all) {
    if (plan.find(route.partition) != nullptr) routes[route.partition].push_back(route);
  }
  if (!is_uncut()) return join_routes();
  const PartitionName& name = plan.partitions[*fused].name;
  for (const auto& route : all) {
    const auto is_there = [&](const auto& stage) {
      return route_to(*this, stage.name, route.worker) != nullptr;
    };
    if (route.partition == plan.partitions[1].name && std::ranges::all_of(declared(), is_there)) {
      routes[name].push_back({name, route.worker, route.epoch});
    }
  }
  join_routes();
}

void PlanState::join_routes() {
  joined_routes.clear();
  for (const protocol::Route& route : accelerator_routes) {
    const auto [at, is_new] = joined_routes.try_emplace(route.partition);
    if (is_new && routes.contains(route.partition)) at->second = routes.at(route.partition);
    at->second.push_back(route);
  }
}

Result<PlanState> make_plan_state(const protocol::ModelRecord& record) {
  using Shape = planning::Policy::Shape;
  HYPS_TRY(partition::Plan plan, partition::plan_from_json(record.plan_json));
  HYPS_CHECK(partition::check(plan));
  PlanState state;
  state.id = record.plan.empty() ? plan.id() : record.plan;
  state.model = record.name;
  state.revision = record.plan_revision;
  state.json = record.plan_json;
  state.bundles = record.bundles;
  state.policy = planning::policy_for(plan);
  state.any_zone = record.spec.any_zone;
  if (state.any_zone) {
    for (auto& partition : plan.partitions) partition.safe_zone = false;
  }
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    partition::Partition& part = plan.partitions[i];
    // Replicas must get the same inputs, whenever they start.
    if (part.overlaps && !part.overlaps->takes.empty() && !part.replication.votes()) {
      state.reusing[i] = partition::as_task(part, /*reuses=*/true);
    }
    part = partition::as_task(std::move(part), /*reuses=*/false);
    for (const auto& output : part.outputs) state.producer[output.name] = i;
  }
  if (state.policy.shape == Shape::uncut) {
    state.fused = plan.partitions.size();
    plan.partitions.push_back(partition::fuse(plan));
  }
  state.order = partition::dispatch_order(plan);
  // Ingest waits until the first stage has a worker.
  if (state.policy.is_pipeline && state.policy.network_decodes)
    std::swap(state.order[0], state.order[1]);
  if (state.policy.shape == Shape::split) {
    state.order.push_back(state.fused.emplace(plan.partitions.size()));
    plan.partitions.push_back(whole_image_task(plan));
  }
  state.runs.resize(plan.partitions.size());
  state.costs = CostModel(plan.partitions);
  if (state.policy.shape == Shape::regions) add_fanouts(plan, state);
  for (std::size_t i = state.runs.size(); i < plan.partitions.size(); ++i) {
    state.costs.add_alias(state.declared_index(i));
  }
  state.plan = std::move(plan);
  state.set_routes(record.routes);
  return state;
}

protocol::ModelRecord to_record(const PlanState& plan) {
  protocol::ModelRecord record;
  record.name = plan.model;
  record.plan = plan.id;
  record.plan_json = plan.json;
  record.plan_revision = plan.revision;
  record.spec.any_zone = plan.any_zone;
  record.bundles = plan.bundles;
  for (const auto& [partition, routes] : plan.routes) {
    if (plan.fused && partition == plan.plan.partitions.back().name) continue;
    record.routes.insert(record.routes.end(), routes.begin(), routes.end());
  }
  return record;
}

void PlanTable::set_replication(const PlanId& id, std::size_t index,
                                const partition::Replication& wanted) {
  PlanState& plan = rows_.at(id);
  if (std::exchange(plan.plan.partitions[index].replication, wanted) == wanted) return;
  for (PlanState::Fanout& fanout : plan.fanouts) {
    if (fanout.region + 1 != index) continue;
    for (partition::Partition& join : fanout.joins) join.replication = wanted;
  }
}

void PlanTable::note_stalled(const PlanId& id, bool is_stalled, Milliseconds now) {
  auto& since = rows_.at(id).stands_since;
  since = is_stalled ? std::optional(since.value_or(now)) : std::nullopt;
}

Milliseconds PlanTable::note_routed(const PlanId& id, Milliseconds now) {
  auto& since = rows_.at(id).routed_since;
  return now - since.emplace(since.value_or(now));
}

void PlanTable::note_traffic(const protocol::TaskKey& task, const std::string& tensor, Way way,
                             const Traffic& traffic) {
  constexpr std::uint64_t kMinBytes = 64U << 10U;  // Smaller ones are never compressed.
  PlanState* plan = lookup(rows_, task.plan);
  if (plan == nullptr || traffic.bytes < kMinBytes) return;
  // The many tasks of a region partition all read the same image.
  if (protocol::number_of(task.partition).value_or(0) > 0) return;
  plan->traffic[{task.partition, tensor, way}] = traffic;
}

void PlanTable::count_own_run(const protocol::TaskKey& task, const WorkerId& worker) {
  PlanState* plan = lookup(rows_, task.plan);
  const auto index = plan == nullptr ? std::nullopt : index_of(*plan, task.partition);
  if (index) ++plan->own_runs[{plan->declared_index(*index), worker}];
}

}  // namespace hyps::hub
