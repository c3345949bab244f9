#include "services/cli/cluster/added_workers.hpp"

#include <fmt/format.h>

#include "common/plan/partition/levels.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/stream.hpp"

namespace hyps::cli {
namespace {

// The images per second, or 0 if the devices cannot run the model.
double stream_rate(const Model& model, const CutOptions& cut) {
  auto plan = plan_with(model, cut);
  if (!plan) return 0;
  planning::finish(model.graph, *plan, cut.devices);
  partition::send_levels(model.graph, *plan);
  planning::Deployment deployment = cut.deployment();
  deployment.serves_stream = true;
  const planning::Placement placement = planning::place_alone(*plan, cut.devices, deployment);
  return 1 / planning::forecast_stream(*plan, placement, cut.devices).interval_s;
}

}  // namespace

std::string gain_text(const Model& model, CutOptions cut, std::size_t present) {
  const std::size_t total = cut.devices.size();
  if (cut.objective.empty()) cut.objective = "throughput";
  const double then = stream_rate(model, cut);
  cut.devices.resize(present);
  const double now = stream_rate(model, cut);
  if (now == 0 || then == 0) return {};
  return fmt::format(
      "With {} workers instead of {}, a stream is predicted to be {:.2f} times as fast.\n", total,
      present, then / now);
}

}  // namespace hyps::cli
