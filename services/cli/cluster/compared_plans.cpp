#include "services/cli/cluster/compared_plans.hpp"

#include <fmt/format.h>

#include <cmath>
#include <optional>

#include "common/base/units.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "services/cli/cluster/trial.hpp"
#include "services/cli/output/progress.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

struct ComparedPlan : reply::Base {
  std::string strategy, problem;
  std::optional<std::int64_t> partitions, devices, held_bytes, moved_bytes;
  std::optional<double> predicted_ms, predicted_interval_ms, measured_ms;
  HYPS_KEYS(reply::kIfSet, strategy, problem, partitions, devices, held_bytes, moved_bytes,
            predicted_ms, predicted_interval_ms, measured_ms)
};

// What there is of it; "problem" where that ends.
ComparedPlan judged(const Model& model, const CutOptions& cut,
                    const std::vector<planning::Device>& devices, Client* client,
                    const Blob& picture) {
  ComparedPlan row;
  row.strategy = cut.strategy;
  auto plan = plan_with(model, cut);
  if (!plan) {
    row.problem = plan.error().message;
    return row;
  }
  const partition::Plan as_made = *plan;  // managers refine by themselves
  planning::refine(model.graph, *plan, devices);
  const auto placement = planning::place_alone(*plan, devices, cut.deployment());
  const auto forecast = planning::forecast_of(*plan, placement, devices, {});
  row.partitions = plan->partitions.size();
  if (!std::isfinite(forecast.latency_s)) {
    row.problem = "does not fit";
    return row;
  }
  row.devices = static_cast<int>(forecast.devices);
  row.held_bytes = static_cast<std::int64_t>(forecast.held_bytes);
  row.moved_bytes = static_cast<std::int64_t>(forecast.moved_bytes);
  row.predicted_ms = forecast.latency_s * 1000;
  row.predicted_interval_ms = forecast.interval_s * 1000;
  if (client == nullptr) return row;
  const auto latency_s = try_latency_s(*client, model, as_made, picture);
  if (latency_s) {
    row.measured_ms = *latency_s * 1000;
  } else {
    row.problem = latency_s.error().message;
  }
  return row;
}

std::string table_of(const std::vector<ComparedPlan>& rows) {
  Table table({"STRATEGY", "PARTITIONS", "DEVICES", "MOST HELD", "MOVED", "PREDICTED MS",
               "INTERVAL MS", "MEASURED MS", "PROBLEM"});
  const auto bytes = [](auto value) { return value ? format_bytes(*value) : ""; };
  const auto count = [](auto value) { return value ? std::to_string(*value) : ""; };
  const auto ms = [](auto value) { return value ? fmt::format("{:.1f}", *value) : ""; };
  for (const ComparedPlan& row : rows) {
    table.add({row.strategy, count(row.partitions), count(row.devices), bytes(row.held_bytes),
               bytes(row.moved_bytes), ms(row.predicted_ms), ms(row.predicted_interval_ms),
               ms(row.measured_ms), row.problem});
  }
  table.drop_if_empty("MEASURED MS");
  table.drop_if_empty("PROBLEM");
  return table.text();
}

}  // namespace

Status compare_plans(const Model& model, const CutOptions& cut, bool as_json, Client* client,
                     const Blob& picture) {
  HYPS_TRY(const auto devices, devices_for(cut));
  if (devices.empty()) {
    return Error{ErrorKind::invalid, "--compare needs devices: give --workers or --cluster"};
  }
  HYPS_TRY(const auto wishes, wishes_of(cut));
  std::vector<ComparedPlan> rows;
  {
    Progress progress("comparing");
    CutOptions one = cut;
    for (const std::string& name : planning::strategy_names()) {
      progress.show(rows.size(), planning::strategy_names().size());
      one.strategy = name;
      rows.push_back(judged(model, one, devices, client, picture));
    }
  }
  if (as_json) {
    fmt::print("{}\n", Json(rows).dump(1));
    return {};
  }
  fmt::print("{}", table_of(rows));
  const auto distance = planning::distance_of_runs(model.graph, devices, wishes);
  if (distance) {
    fmt::print("\nNo other assignment of whole layers is more than {:.1f} % faster than runs.\n",
               *distance * 100);
  }
  return {};
}

}  // namespace hyps::cli
