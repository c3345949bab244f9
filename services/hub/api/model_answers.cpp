#include "services/hub/api/model_answers.hpp"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

// Of its plan; of the plan it waits for.
std::string objective_of(const State& s, const protocol::ModelRecord& model) {
  const auto* plan = s.plans.find(model.plan);
  if (plan != nullptr) return partition::to_string(plan->plan.objective);
  return model.wanted_objective.empty() ? to_string(partition::Objective::latency)
                                        : model.wanted_objective;
}

std::string partition_state(const State& s, const PlanState& plan, const PartitionName& name,
                            const WorkerId& holder) {
  const auto* worker = s.workers.find(holder);
  if (worker == nullptr) return "assigned";
  const PartitionName full(plan.id.text + "/" + name.text);
  const auto& loaded = worker->loaded;
  const bool is_loaded = std::find(loaded.begin(), loaded.end(), full) != loaded.end();
  return is_loaded ? "loaded" : "assigned";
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
        ++counts[job.is_fused() ? 1 : task.plan().declared_index(task.index())];
    }
  }
  return counts;
}

json file_json(const protocol::FileRef& file) {
  return {{"name", file.name}, {"bytes", file.bytes}, {"digest", file.digest.hex()}};
}

// It changes whenever the model is deployed with other files.
std::string revision_of(const protocol::ModelRecord& model) {
  std::string files;
  for (const auto& file : model.files) files += file.name + file.digest.hex();
  return digest_of(files).hex();
}

json traffic_json(const PlanState& plan) {
  json list = json::array();
  for (const auto& [key, traffic] : plan.traffic) {
    const auto& [partition, tensor, way] = key;
    list.push_back({{"tensor", tensor},
                    {"way", way == Way::result ? "result" : "input"},
                    {"partition", partition.text},
                    {"worker", traffic.worker.text},
                    {"bytes", traffic.bytes},
                    {"wire_bytes", traffic.wire_bytes},
                    {"compressed", traffic.wire_bytes < traffic.bytes}});
  }
  return list;
}

json steps_json(const State& s, const PlanState& plan) {
  json list = json::array();
  const protocol::ObservedCosts costs = observed_costs(s.workers, plan);
  for (const protocol::StepTime& step : costs.steps) {
    list.push_back({{"worker", step.worker.text},
                    {"decodes", step.decodes},
                    {"first_node", step.first_node},
                    {"end_node", step.end_node},
                    {"ms", step.seconds * 1000}});
  }
  return list;
}

json ingest_files(const PlanState& plan) {
  json files = json::array();
  for (const auto& bundle : plan.bundles) {
    if (bundle.partition != plan.plan.partitions.front().name) continue;
    for (const auto& file : bundle.files) files.push_back(file_json(file));
  }
  return files;
}

json partition_json(const PlanState& plan, std::size_t index, int running) {
  const auto& partition = plan.plan.partitions[index];
  const auto& replication = partition.replication;
  return {{"model", plan.model.text},
          {"plan", plan.id.text},
          {"partition", partition.name.text},
          {"kind", partition::to_string(partition.kind)},
          {"safe_zone", partition.safe_zone},
          {"replicas", replication.replicas},
          {"quorum", replication.quorum},
          {"replica_mode", partition::to_string(replication.mode)},
          {"worker", ""},
          {"epoch", 0},
          {"memory_bytes", partition.memory_bytes()},
          {"runs", plan.runs[index] + (plan.fused ? plan.runs[*plan.fused] : 0)},
          {"running", running},
          {"state", "unassigned"}};
}

}  // namespace

json short_model_json(const State& s, const protocol::ModelRecord& model) {
  const JobCounts jobs = s.jobs.count(model.name);
  const Totals& counted = s.models.usage(model.name).totals;
  const auto* plan = s.plans.find(model.plan);
  const protocol::ModelRecord& last = last_deployed(s, model);
  json out = {{"name", model.name.text},
              {"state", last.state},
              {"problem", problem_of(s, last)},
              {"plan", model.plan.text},
              {"revision", revision_of(model)},
              {"objective", objective_of(s, model)},
              {"partitions", plan == nullptr ? 0 : plan->declared().size()},
              {"jobs_waiting", jobs.waiting},
              {"jobs_running", jobs.running},
              {"jobs_done", counted.done},
              {"jobs_failed", counted.failed},
              {"jobs_superseded", counted.superseded},
              {"keep", model.options.keep_newest ? kNewest : "all"},
              {"weights", model.options.half_weights ? "half" : "full"},
              {"precision", model.options.fp16   ? "fp16"
                            : model.options.int8 ? "int8"
                                                 : "fp32"},
              {"durability", model.options.durable ? "full" : "none"},
              {"available", is_available(s, model)},
              {"submit", true}};
  if (std::ranges::count(model.files, protocol::kFastFile, &protocol::FileRef::name) > 0) {
    out["fast"] = true;
  }
  if (!model.options.windows.empty()) out["windows"] = model.options.windows;
  if (!model.options.then.empty()) {
    out["then"] = model.options.then;
    out["max_crops"] = model.options.max_crops;
  }
  if (fits_nowhere(last)) out["fits_nowhere"] = true;
  if (&last != &model) out["replaces"] = model.plan.text;
  return out;
}

json model_json(const State& s, const ModelName& name) {
  const protocol::ModelRecord& model = s.models.at(name);
  json out = short_model_json(s, model);
  const auto* plan = s.plans.find(model.plan);
  out["plan_json"] = plan == nullptr ? json(nullptr) : parse_json_or_discard(plan->json);
  json files = json::array();
  for (const auto& file : model.files) {
    files.push_back(file_json(file));
  }
  out["files"] = std::move(files);
  out["ingest_files"] = plan == nullptr ? json::array() : ingest_files(*plan);
  out["image_bytes"] = std::llround(s.models.usage(name).reported_image_bytes);
  out["feature_maps"] = plan == nullptr ? json::array() : traffic_json(*plan);
  out["step_times"] = plan == nullptr ? json::array() : steps_json(s, *plan);
  return out;
}

std::string model_text(const State& s, const ModelName& name) { return dump(model_json(s, name)); }

json partitions_json(const State& s, const std::string& model) {
  json list = json::array();
  for (const auto& [id, plan] : s.plans) {
    if (!model.empty() && plan.model.text != model) continue;
    const std::vector<int> running = count_running(s, id);
    for (std::size_t i = 0; i < plan.declared().size(); ++i) {
      const json entry = partition_json(plan, i, running[i]);
      const auto& name = plan.plan.partitions[i].name;
      const auto routes = plan.routes.find(name);
      if (routes == plan.routes.end()) list.push_back(entry);
      if (routes == plan.routes.end()) continue;
      for (const auto& route : routes->second) {
        json copy = entry;
        copy["worker"] = route.worker.text;
        copy["epoch"] = route.epoch;
        copy["state"] = partition_state(s, plan, name, route.worker);
        const std::string arithmetic = arithmetic_on(s, plan, name, route.worker);
        if (!arithmetic.empty()) copy["arithmetic"] = arithmetic;
        list.push_back(std::move(copy));
      }
    }
  }
  return {{"partitions", list}};
}

}  // namespace hyps::hub
