#include "services/hub/api/model_answers.hpp"

#include <algorithm>
#include <cmath>

#include "common/plan/planning/wanted_replication.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/models/throughput.hpp"
#include "services/hub/models/versions.hpp"
#include "services/hub/scheduler/electorate.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

// Of its plan; of the plan it waits for.
std::string objective_of(const State& s, const protocol::ModelRecord& model) {
  const auto* plan = s.plans.find(model.plan);
  if (plan != nullptr) return partition::to_string(plan->plan.objective);
  return model.spec.first_objective();
}

// What the worker has chosen for a partition of a fast model, or an empty string.
std::string arithmetic_on(const State& s, const PlanState& plan, const PartitionName& name,
                          const WorkerId& holder) {
  const auto* worker = s.workers.find(holder);
  if (worker == nullptr) return {};
  const std::string prefix = plan.id.text + "/" + name.text + "=";
  for (const PartitionName& entry : worker->loaded) {
    if (entry.text.starts_with(prefix)) return entry.text.substr(prefix.size());
  }
  return {};
}

// How many jobs each partition of the plan is being computed of.
std::vector<int> count_running(const State& s, const PlanId& plan) {
  std::vector<int> counts(s.plans.at(plan).plan.partitions.size());
  for (const auto& [place, job] : s.jobs.active()) {
    if (job.summary().plan != plan) continue;
    for (const Task& task : job.tasks()) {
      if (!task.is_waiting() && !task.is(Task::State::stored))
        ++counts[task.index() == task.plan().fused ? 1 : task.plan().declared_index(task.index())];
    }
  }
  return counts;
}

void add_files(const std::vector<protocol::FileRef>& files, std::vector<reply::File>& list) {
  for (const auto& file : files) list.push_back({file.name, file.digest.hex(), file.bytes});
}

void add_plan(const State& s, const PlanState& plan, reply::ModelDetails& out) {
  out.plan_json = parse_json_or_discard(plan.json);
  out.measured = measured_throughput(s, plan);
  for (const auto& bundle : plan.bundles) {
    if (bundle.partition == plan.plan.partitions.front().name)
      add_files(bundle.files, out.ingest_files);
  }
  for (const auto& [key, sent] : plan.traffic) {
    const auto& [partition, tensor, way] = key;
    out.feature_maps.push_back({tensor, way == Way::result ? "result" : "input", partition.text,
                                sent.worker.text, sent.bytes, sent.wire_bytes,
                                sent.wire_bytes < sent.bytes});
  }
  for (const protocol::StepTime& step : observed_costs(s.workers, plan).steps) {
    out.step_times.push_back(
        {step.worker.text, step.decodes, step.first_node, step.end_node, step.seconds * 1000});
  }
}

std::vector<reply::Version> versions_of(const State& s, const protocol::ModelRecord& model,
                                        bool is_for_operator) {
  using Is = reply::Version::State;
  std::vector<reply::Version> versions;
  const auto add = [&](const auto& version, std::string revision, Is state) {
    protocol::ModelSpec spec = version.spec;
    spec.plan_json.clear();
    const Json origin = parse_json_or_discard(version.origin);
    versions.push_back({std::move(revision), state, version.deployed_unix_ms,
                        parse_json(encode_spec(std::move(spec))),
                        is_for_operator && origin.is_object() ? origin : Json()});
  };
  const auto add_record = [&](const protocol::ModelRecord& record, bool serves) {
    add(record, record.files.empty() ? "" : revision_name(record),
        record.state == ModelState::failed ? Is::failed
        : serves                           ? Is::serving
                                           : Is::pending);
  };
  if (const auto& last = last_deployed(s, model); &last != &model) add_record(last, false);
  add_record(model, !model.plan.empty());
  for (const protocol::EarlierVersion& version : model.earlier)
    add(version, version.revision, version.files.empty() ? Is::earlier : Is::previous);
  return versions;
}

std::int64_t own_runs(const PlanState& plan, std::optional<std::size_t> index,
                      const WorkerId& worker) {
  const std::int64_t* runs = index ? lookup(plan.own_runs, std::pair(*index, worker)) : nullptr;
  return runs == nullptr ? 0 : *runs;
}

reply::Copy unassigned_copy(const State& s, const PlanState& plan, std::size_t index, int running) {
  const auto& partition = plan.plan.partitions[index];
  return {.model = plan.model.text,
          .plan = plan.id.text,
          .partition = partition.name.text,
          .kind = partition::to_string(partition.kind),
          .replica_mode = partition::to_string(replication_of(s, plan, partition).mode),
          .safe_zone = partition.safe_zone,
          .replicas = partition.replication.replicas,
          .quorum = partition.replication.quorum,
          .running = running,
          .memory_bytes = partition.memory_bytes(),
          .runs = plan.runs[index] + (plan.fused ? plan.runs[*plan.fused] : 0)};
}

}  // namespace

reply::Model model_reply(const State& s, const protocol::ModelRecord& model) {
  const JobCounts jobs = s.jobs.count(model.name);
  const Totals& counted = s.models.usage(model.name).totals;
  const protocol::ModelRecord& last = last_deployed(s, model);
  reply::Model out{state_of(s, last), model.plan.text};
  out.revision = revision_name(model);
  out.objective = objective_of(s, model);
  if (const auto* plan = s.plans.find(model.plan)) out.partitions = std::ssize(plan->declared());
  out.jobs_waiting = jobs.waiting;
  out.jobs_running = jobs.running;
  out.jobs_done = counted.done;
  out.jobs_failed = counted.failed;
  out.jobs_superseded = counted.superseded;
  out.keep = model.spec.keep;
  out.weights = model.spec.weights;
  out.precision = model.spec.precision;
  out.durability = model.spec.durability;
  out.available = is_available(s, model);
  out.submit = true;
  out.short_results = model.spec.short_results;
  out.fast = model.spec.fast;
  out.windows = model.spec.windows;
  out.then = model.spec.then;
  if (!out.then.empty()) out.max_crops = model.spec.max_crops;
  out.awaits_second_model = awaits_second_model(s, model);
  out.waits_for = last.waits_for;
  out.fits_nowhere = fits_nowhere(last);
  if (&last != &model) out.replaces = model.plan.text;
  return out;
}

std::string model_text(const State& s, const ModelName& name, bool is_for_operator) {
  const protocol::ModelRecord& model = s.models.at(name);
  const protocol::ModelSpec& spec = model.spec;
  reply::ModelDetails out{model_reply(s, model)};
  add_files(model.files, out.files);
  out.image_bytes = std::llround(s.models.usage(name).mean_image_bytes);
  if (const auto* plan = s.plans.find(model.plan)) add_plan(s, *plan, out);
  const auto wanted = planning::wanted_replication(spec);
  out.requested = {spec.fast && !spec.has_regions() ? spec.first_objective() : spec.objective,
                   spec.strategy == "auto" ? "" : spec.strategy,
                   spec.pin,
                   spec.forbid,
                   spec.tiers,
                   wanted && spec.replicas > 1 ? parse_json(partition::to_json(*wanted)) : Json(),
                   !spec.plan_json.empty(),
                   spec.asks_all_replicas()};
  out.spec = parse_json(encode_spec(spec));
  const protocol::ModelRecord& last = last_deployed(s, model);
  const bool is_replacing = &last != &model && last.state != ModelState::failed;
  if (is_replacing) out.next_spec = parse_json(encode_spec(last.spec));
  // The origin names paths on the operator's machine.
  const Json origin = parse_json_or_discard((is_replacing ? last : model).origin);
  if (is_for_operator && origin.is_object()) out.origin = origin;
  out.versions = versions_of(s, model, is_for_operator);
  return dump(out);
}

std::vector<reply::Copy> copies_reply(const State& s, const std::string& model) {
  std::vector<reply::Copy> list;
  for (const auto& [id, plan] : s.plans) {
    if (!model.empty() && plan.model.text != model) continue;
    const std::vector<int> running = count_running(s, id);
    for (std::size_t i = 0; i < plan.declared().size(); ++i) {
      const reply::Copy entry = unassigned_copy(s, plan, i, running[i]);
      const auto& name = plan.plan.partitions[i].name;
      const auto routes = plan.routes.find(name);
      if (routes == plan.routes.end()) list.push_back(entry);
      if (routes == plan.routes.end()) continue;
      for (const auto& route : routes->second) {
        const Worker* worker = s.workers.find(route.worker);
        reply::Copy& copy = list.emplace_back(entry);
        copy.worker = route.worker.text;
        copy.epoch = route.epoch;
        copy.own_runs = own_runs(plan, i, route.worker) + own_runs(plan, plan.fused, route.worker);
        copy.state = worker != nullptr && has_loaded(*worker, id, name)
                         ? reply::Copy::State::loaded
                         : reply::Copy::State::assigned;
        copy.arithmetic = arithmetic_on(s, plan, name, route.worker);
      }
    }
  }
  return list;
}

}  // namespace hyps::hub
