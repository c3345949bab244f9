#include "services/hub/scheduler/assignment.hpp"

#include <algorithm>
#include <limits>

#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

namespace {

// A worker drops kept outputs when it needs their memory, so each must be a small part of it.
constexpr std::uint64_t kKeptShare = 16;

bool runs_only_on(const Task& task, const Worker& worker) {
  const auto& routes = task.routes();
  return !task.is_replicated() && routes.size() == 1 && routes.front().worker == worker.info.id;
}

bool is_tile_on(const Task& task, const Worker& worker) {
  return task.partition().kind == partition::Kind::tile && runs_only_on(task, worker);
}

// Without durability, an output need not return if only this worker can run its readers. They must
// also run soon: as tiles of the next group, or as chained steps.
bool may_keep(const State& s, const Task& task, const cnn::Value& output, const Worker& worker,
              const std::vector<AssignedTask>& assignment) {
  const auto bytes = static_cast<std::uint64_t>(output.bytes());
  if (!keeps_output(s, bytes) || bytes > worker.info.memory_bytes / kKeptShare) return false;
  const bool is_band = !is_small(output) && is_tile_on(task, worker);
  const auto is_from_task = [&](const cnn::Value& input) {
    return has_tensor(task.partition().outputs, input.name);
  };
  bool is_read = false;
  for (const Task& reader : task.job().tasks()) {
    if (!has_tensor(reader.partition().inputs, output.name)) continue;
    // A chained step takes the output immediately only if it waits for no other step. The inputs
    // of `report` are the network's outputs, which clients may fetch.
    const bool follows = std::ranges::count(assignment, reader.index(), &AssignedTask::index) > 0 &&
                         std::ranges::all_of(reader.partition().inputs, is_from_task) &&
                         reader.partition().kind != partition::Kind::report &&
                         runs_only_on(reader, worker);
    if (!follows && !(is_band && is_tile_on(reader, worker))) return false;
    is_read = true;
  }
  return is_read;
}

void add_followers(const State& s, const Task& first, const Worker& worker,
                   std::vector<AssignedTask>& assignment) {
  std::set<std::string> produced;
  const auto is_produced = [&](const cnn::Value& value) { return produced.contains(value.name); };
  for (const auto& output : first.partition().outputs) produced.insert(output.name);
  bool are_small = std::ranges::all_of(first.partition().outputs, is_small);
  // After a large output, the step would need its own assignment anyway.
  const auto is_available = [&](const cnn::Value& value) {
    return is_produced(value) || (are_small && find_enclosable(first.job(), value) != nullptr);
  };
  for (const Task& next : first.job().tasks().subspan(first.index() + 1)) {
    const partition::Partition& partition = next.partition();
    const protocol::Route* route = next.route_to(worker.info.id);
    if (route == nullptr || !next.is_waiting() || next.is_replicated() || partition.overlaps ||
        std::ranges::none_of(partition.inputs, is_produced) ||
        !std::ranges::all_of(partition.inputs, is_available) ||
        objection_to_partition(s, next.plan(), partition, route->worker, As::alone) !=
            Objection::none ||
        is_avoided(next, worker) || !is_best_to_continue(s, next, worker)) {
      continue;
    }
    assignment.push_back({next.index(), route->epoch});
    for (const auto& output : partition.outputs) produced.insert(output.name);
    are_small = are_small && std::ranges::all_of(partition.outputs, is_small);
  }
}

// How long the task's outputs are expected to take.
double remaining_ms(const State& s, const Task& task) {
  const auto attempts = task.attempts();
  if (!attempts.empty() && attempts.front().done) return 0;
  const Worker* worker = nullptr;
  if (!attempts.empty() || !task.routes().empty()) {
    worker =
        s.workers.find(attempts.empty() ? task.routes().front().worker : attempts.front().worker);
  }
  if (worker == nullptr || !worker->online) return std::numeric_limits<double>::infinity();
  return worker->credits.backlog_ms(s.now.steady) +
         (attempts.empty() ? compute_ms(s, task, *worker) : 0);
}

}  // namespace

bool can_fuse(const State& s, const PlanState& plan, bool may_use_accelerators) {
  if (!plan.fused) return false;
  const auto& fused = plan.plan.partitions[*plan.fused];
  const bool suits_cpus = plan.is_uncut();
  const auto serves = [&](const protocol::Route& route) {
    if (objection_to_partition(s, plan, fused, route.worker, As::alone) != Objection::none)
      return false;
    // A cut network has other tasks on the CPUs, so the ranking cannot compare them.
    const Accelerator* one = lookup(s.accelerators, route.worker);
    return one == nullptr || suits_cpus || !one->is_slower_than(0) ||
           !one->is_slower_than(cpu_latency_ms(s, plan));
  };
  if (may_use_accelerators && std::ranges::any_of(plan.accelerator_routes, serves)) return true;
  if (!suits_cpus) return false;
  const auto& network = plan.plan.partitions[1];
  // Fusion idles the workers that cannot take part, such as nested clusters.
  int capable = 0;
  int others = 0;
  for (const protocol::Route& route : plan.routes_of(network.name)) {
    if (objection_to_partition(s, plan, network, route.worker, As::alone) != Objection::none) {
      continue;
    }
    const bool is_capable = route_to(plan, fused.name, route.worker) != nullptr &&
                            may_run(s.workers.at(route.worker), fused);
    ++(is_capable ? capable : others);
  }
  return capable > others;
}

const Blob* find_enclosable(const Job& job, const cnn::Value& input) {
  const Tensor* tensor =
      input.name == partition::kPictureTensor ? lookup(job.tensors(), input.name) : nullptr;
  return tensor == nullptr || tensor->data.empty() ? nullptr : &tensor->data;
}

const Task* stage_to_follow(const Task& task) {
  const planning::Policy& policy = task.plan().policy;
  const bool follows =
      task.index() == 0 && policy.is_pipeline && policy.network_decodes && task.routes().size() > 1;
  return follows ? &task.job().task(1) : nullptr;
}

std::vector<AssignedTask> plan_assignment(const State& s, const Task& first,
                                          const protocol::Route& route) {
  std::vector<AssignedTask> assignment{{first.index(), route.epoch}};
  const Job& job = first.job();
  if (job.is_fused() || first.is_replicated()) return assignment;
  const Worker& worker = s.workers.at(route.worker);
  if (s.suspects.empty()) add_followers(s, first, worker, assignment);
  const bool keeps = !job.is_durable() && !is_internal(job.summary()) && !job.returns_outputs();
  bool returns_large = false;
  for (AssignedTask& step : assignment) {
    const Task& task = job.task(step.index);
    for (const cnn::Value& output : task.partition().outputs) {
      if (keeps && may_keep(s, task, output, worker, assignment)) {
        step.kept.insert(output.name);
      } else if (!is_small(output)) {
        returns_large = true;
      }
    }
    // The hub holds only small outputs while it waits for their inputs.
    step.digests_only = returns_large && &task != &first;
  }
  return assignment;
}

bool is_on_worker(const State& s, const Task& task, const Tensor& input, const Worker& worker) {
  if (input.ref.bytes <= static_cast<std::uint64_t>(s.config.share_inputs_above)) return false;
  return input.holder == Maker{worker.info.id, worker.info.incarnation} ||
         input.has_other_reader(worker.info.id, task.key().partition);
}

Reuse choose_reuse(const State& s, const Task& task, const Worker& worker) {
  const Job& job = task.job();
  const partition::Partition* reusing = lookup(task.plan().reusing, task.index());
  if (reusing == nullptr) return Reuse::no;
  if (job.has_all(reusing->inputs)) return Reuse::yes;
  if (!worker.credits.queue().empty()) return Reuse::wait;  // The worker has other things to do.
  double wait_ms = 0;
  for (const cnn::Value& input : reusing->inputs) {
    if (job.tensors().contains(input.name)) continue;
    wait_ms = std::max(wait_ms, remaining_ms(s, job.task(task.plan().producer.at(input.name))));
  }
  const auto saved_flops = static_cast<double>(task.partition().cost.flops - reusing->cost.flops);
  return wait_ms < saved_flops / planning::gflops_of(worker.device) / 1e6 ? Reuse::wait : Reuse::no;
}

}  // namespace hyps::hub
