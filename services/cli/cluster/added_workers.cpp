#include "services/cli/cluster/added_workers.hpp"

#include <fmt/format.h>

#include "common/plan/partition/levels.hpp"
#include "common/plan/planning/observed.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/stream.hpp"
#include "services/manager/plan_choice.hpp"

namespace hyps::cli {
namespace {

struct StreamPlan {
  partition::Plan plan;
  std::vector<protocol::Route> routes = {};
};

// It is empty unless the model already runs with a plan for throughput.
Result<std::optional<StreamPlan>> stream_plan_of(Client& client, const reply::ModelDetails* model) {
  if (model == nullptr || model->plan_json.empty()) return std::optional<StreamPlan>();
  HYPS_TRY(partition::Plan plan, partition::plan_from_json(model->plan_json.dump()));
  if (plan.objective != partition::Objective::throughput) return std::optional<StreamPlan>();
  StreamPlan running{std::move(plan)};
  HYPS_TRY(const auto copies, reply::list<reply::Copy>(client, model->name));
  for (const reply::Copy& copy : copies) {
    if (copy.plan == model->plan && !copy.worker.empty())
      running.routes.push_back({PartitionName(copy.partition), WorkerId(copy.worker), copy.epoch});
  }
  return std::optional(std::move(running));
}

// The seconds between two results, or 0 if the devices cannot run the model.
double interval_s(const Model& model, const CutOptions& cut,
                  const std::optional<StreamPlan>& running, bool has_more_devices) {
  auto plan = plan_with(model, cut);
  if (!plan) return 0;
  planning::finish(model.graph, *plan, cut.devices);
  partition::send_levels(model.graph, *plan);
  planning::Deployment deployment = cut.deployment();
  deployment.serves_stream = true;
  const planning::Placement placement = planning::place_alone(*plan, cut.devices, deployment);
  const double replanned = planning::forecast_stream(*plan, placement, cut.devices).interval_s;
  if (!running) return replanned;
  // The manager only adds copies to the running plan, unless a new one is clearly faster.
  const planning::Placement copied =
      manager::kept_placement(running->plan, running->routes, cut.devices, /*has_copies=*/true);
  const double kept = planning::forecast_stream(running->plan, copied, cut.devices).interval_s;
  const double threshold = planning::replacement_threshold(*plan, cut.devices, has_more_devices);
  return replanned < kept * threshold ? replanned : kept;
}

}  // namespace

Result<std::string> gain_text(Client& client, const Model& model, CutOptions cut,
                              std::size_t present, const reply::ModelDetails* deployed) {
  HYPS_TRY(const auto running, stream_plan_of(client, deployed));
  const std::size_t total = cut.devices.size();
  if (cut.objective.empty()) cut.objective = "throughput";
  const double then = interval_s(model, cut, running, /*has_more_devices=*/true);
  cut.devices.resize(present);
  const double now = interval_s(model, cut, running, /*has_more_devices=*/false);
  if (!(now > 0 && then > 0)) return std::string();
  return fmt::format(
      "With {} workers instead of {}, a stream is predicted to be {:.2f} times as fast.\n", total,
      present, now / then);
}

}  // namespace hyps::cli
