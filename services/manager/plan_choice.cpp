#include "services/manager/plan_choice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/observed.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/replicas.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/stream_model.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "common/plan/profile/node_times.hpp"
#include "common/vision/image/placement.hpp"
#include "services/manager/routes.hpp"

namespace hyps::manager {

using Cause = PrepareFailed::Cause;

namespace {

using Shape = planning::Policy::Shape;

Result<partition::Plan> given_plan(const cnn::Graph& graph, const std::string& text) {
  HYPS_TRY(auto plan, partition::plan_from_json(text));
  HYPS_CHECK(partition::check(plan));
  if (plan.model_digest != partition::digest_of(graph)) {
    return Error{ErrorKind::invalid,
                 "the plan given was made for another model, or with another --input or --weights"};
  }
  return plan;
}

// Whether it is the model's fault that it cannot be planned: then no worker would do.
Status plan_without_limits(const cnn::Graph& graph, const std::string& name) {
  partition::Request request;
  request.model_name = name;
  request.threshold.value = std::numeric_limits<std::int64_t>::max() / 2;
  const auto plan = partition::make_plan(graph, request);
  return plan ? Status() : Status(plan.error());
}

std::variant<partition::Plan, BuildFailure> plan_of(const cnn::Graph& graph,
                                                    const BuildOrder& order,
                                                    const std::vector<planning::Device>& devices) {
  if (!order.wanted_plan_json.empty()) {
    auto plan = given_plan(graph, order.wanted_plan_json);
    if (!plan) return failure(plan.error());
    return std::move(*plan);
  }
  const auto replication = planning::wanted_replication(order.spec);
  if (!replication) return failure(replication.error());
  const auto objective = partition::objective_named(
      order.wanted_objective.empty() ? "latency" : order.wanted_objective);
  if (!objective) return failure(objective.error());
  const protocol::ModelSpec& spec = order.spec;
  auto wishes = planning::parse_wishes(spec.pin, spec.forbid, spec.tiers);
  if (!wishes) return failure(wishes.error());
  wishes->replication = *replication;
  const std::string& strategy = spec.strategy;
  if (std::ranges::count(planning::strategy_names(), strategy) == 0) {
    return failure(invalid("unknown strategy '" + strategy + "'"));
  }
  auto plan = planning::plan_for(graph, order.model.text, devices, *objective,
                                 planning::strategy_named(strategy), *wishes);
  if (plan) {
    partition::replicate(*plan, *replication);
    return std::move(*plan);
  }
  const Status possible = plan_without_limits(graph, order.model.text);
  if (!possible) return failure(possible.error());
  return BuildFailure{Cause::workers, plan.error().message};
}

// Adds the bands and shortcuts that a given plan may lack.
void add_what_is_new(const cnn::Graph& graph, bool has_picture, const BuildOrder& order,
                     const std::vector<planning::Device>& devices, partition::Plan& plan) {
  planning::finish(graph, plan, devices, planning::may_network_decode(devices, order.deployment));
  if (has_picture || partition::gives_bands(plan.partitions.front()) ||
      partition::has_shortcuts(plan)) {
    partition::add_picture(plan, image::placement_value(partition::kPictureTensor));
  }
  partition::send_levels(graph, plan);
}

// Says why it is not.
std::optional<std::string> is_no_better(const partition::Plan& plan, const BuildOrder& order,
                                        const std::vector<planning::Device>& devices) {
  const Running& running = order.running;
  auto now = partition::plan_from_json(running.plan_json);
  if (!now) return std::nullopt;
  if (order.deployment.asks_all_replicas) partition::ask_all_replicas(*now);
  if (is_too_large(*now, devices) && !is_too_large(plan, devices)) return std::nullopt;
  const planning::Policy old_policy = planning::policy_for(*now, order.deployment);
  const planning::Policy policy = planning::policy_for(plan, order.deployment);
  if (old_policy.network_decodes && !planning::may_network_decode(devices, order.deployment))
    return std::nullopt;
  // A single image gains nothing from copies.
  const planning::Placement placement =
      kept_placement(*now, running.routes, devices, policy.has_copies && old_policy.has_copies);
  const auto by_objective = [&](const partition::Plan& any, const planning::Placement& placed) {
    return planning::forecast_of(any, placed, devices, {}).by(plan.objective);
  };
  const double takes_now = by_objective(*now, placement);
  const double would_take =
      by_objective(plan, policy.has_copies ? planning::place_alone(plan, devices, order.deployment)
                                           : planning::place(plan, devices, {}, {}));
  // A fused stream spares the hub's disk, which is worth a change even without a gain in speed (the
  // scenario larger_workers).
  if (policy.has_copies && policy.shape == Shape::uncut && old_policy.shape != Shape::uncut) {
    return std::nullopt;
  }
  if (would_take <
      takes_now * planning::replacement_threshold(plan, devices, running.has_more_devices))
    return std::nullopt;
  return fmt::format("for {}, another plan is predicted to take {:.0f} % of this plan's time",
                     partition::to_string(plan.objective), 100 * would_take / takes_now);
}

// As the planner sees them for this model.
std::vector<planning::Device> devices_of(const cnn::Graph& graph, const BuildOrder& order) {
  auto devices = order.devices;
  for (const Error& problem : profile::take_profiles(order.profiles, graph, devices)) {
    runtime::log_warn("profile.unreadable", {{"error", problem.message}});
  }
  planning::take_map_parts(graph, devices);
  if (order.wanted_objective.empty() || order.wanted_objective == "latency")
    planning::take_corrections(graph, devices);
  if (order.wanted_objective != "throughput") return devices;
  for (planning::Device& device : devices) {
    // The model's own upload has just kept that machine busy.
    if (order.running.plan_json.empty() && device.machine == device.hub.machine)
      device.slowdown = 1;
  }
  planning::model_for_stream(graph, devices);
  return devices;
}

// The plan whose weights the workers have already packed, unless `plan` is clearly faster.
std::optional<partition::Plan> former_instead_of(const partition::Plan& plan,
                                                 const BuildOrder& order,
                                                 const std::vector<planning::Device>& devices) {
  auto former = partition::plan_from_json(order.running.former_stream_json);
  if (!former || former->objective != plan.objective ||
      partition::network_decodes(*former) != partition::network_decodes(plan))
    return std::nullopt;
  const auto interval = [&](const partition::Plan& any) {
    return planning::predict_interval_s(any, planning::place_alone(any, devices, order.deployment),
                                        devices, {});
  };
  const double threshold =
      planning::replacement_threshold(plan, devices, order.running.has_more_devices);
  if (interval(plan) < interval(*former) * threshold) return std::nullopt;
  return std::move(*former);
}

std::variant<partition::Plan, BuildFailure> evaluate(const cnn::Graph& graph, bool has_picture,
                                                     const BuildOrder& order) {
  const auto devices = devices_of(graph, order);
  auto planned = plan_of(graph, order, devices);
  auto* plan = std::get_if<partition::Plan>(&planned);
  if (plan == nullptr) return planned;
  if (!order.repairs) add_what_is_new(graph, has_picture, order, devices, *plan);
  if (order.running.plan_json.empty()) return planned;
  // Returning to it costs no loading, so it needs no large gain over the running plan.
  if (auto former = former_instead_of(*plan, order, devices)) return std::move(*former);
  if (auto why = is_no_better(*plan, order, devices))
    return BuildFailure{Cause::running, std::move(*why)};
  // The same cuts with a better placement need a new ID, because routes would otherwise stay.
  if (partition::to_json(*plan) == order.running.plan_json) ++plan->threshold.value;
  return planned;
}

// A model that fits no worker starts with the stream's plan, and keeps one until another is clearly
// faster for single images.
bool may_need_stream_plan(const std::variant<partition::Plan, BuildFailure>& for_single_images,
                          const Running& running) {
  if (const auto* plan = std::get_if<partition::Plan>(&for_single_images))
    return running.plan_json.empty() && !partition::is_fusable(*plan);
  const auto kept = partition::plan_from_json(running.plan_json);
  return kept && kept->objective == partition::Objective::throughput;
}

}  // namespace

planning::Placement kept_placement(const partition::Plan& plan,
                                   const std::vector<protocol::Route>& routes,
                                   const std::vector<planning::Device>& devices, bool has_copies) {
  planning::Placement placement;
  for (const protocol::Route& route : routes) {
    const partition::Partition* part = plan.find(route.partition);
    const bool is_first = placement.worker_of.emplace(route.partition, route.worker).second;
    if (!is_first && part != nullptr && part->replication.replicas > 1)
      placement.copies[route.partition].push_back(route.worker);
  }
  if (!has_copies) return placement;
  return planning::with_copies(plan, planning::without_reserves(plan, placement, devices), devices);
}

BuildFailure failure(const Error& error) {
  const bool passing = error.kind == ErrorKind::io || error.kind == ErrorKind::overloaded ||
                       error.kind == ErrorKind::corrupt;
  return {passing ? Cause::passing : Cause::model, error.message};
}

std::variant<partition::Plan, BuildFailure> choose_plan(const cnn::Graph& graph, bool has_picture,
                                                        const BuildOrder& order) {
  auto planned = evaluate(graph, has_picture, order);
  if (!order.expects_stream || !may_need_stream_plan(planned, order.running)) return planned;
  BuildOrder stream = order;
  stream.wanted_objective = "throughput";
  stream.deployment.serves_stream = true;
  auto for_stream = evaluate(graph, has_picture, stream);
  const auto* plan = std::get_if<partition::Plan>(&for_stream);
  // If the network fits a worker, it was split only because that is clearly faster for one image.
  const bool is_first = order.running.plan_json.empty();
  return plan == nullptr || (is_first && partition::is_fusable(*plan)) ? planned : for_stream;
}

}  // namespace hyps::manager
