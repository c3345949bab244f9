#include "services/manager/builder.hpp"

#include <utility>

#include "common/plan/bundle/write.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "services/manager/model_folder.hpp"
#include "services/manager/plan_choice.hpp"

namespace hyps::manager {

namespace {

using Cause = PrepareFailed::Cause;

// Such a plan does not depend on the workers.
Result<Built> build_pipeline(const BuildOrder& order) {
  HYPS_TRY(const auto replication, planning::wanted_replication(order.spec));
  HYPS_TRY(const bundle::Pipeline pipeline, read_pipeline(order.files, order.spec));
  HYPS_TRY(const auto plan, order.repairs
                                ? partition::plan_from_json(order.wanted_plan_json)
                                : bundle::plan_pipeline(pipeline, order.model.text, replication));
  HYPS_CHECK(bundle::write_pipeline(pipeline, plan, order.bundles));
  Built built{partition::to_json(plan), {}};
  for (const partition::Partition& part : plan.partitions) built.partitions.push_back(part.name);
  return built;
}

}  // namespace

BuildResult build(const BuildOrder& given, const std::atomic<bool>& cancelled) {
  BuildOrder order = given;
  if (order.spec.any_zone) {
    for (planning::Device& device : order.devices) device.safe_zone = true;
  }
  if (order.spec.has_regions()) {
    auto built = build_pipeline(order);
    return built ? BuildResult(std::move(*built)) : failure(built.error());
  }
  const auto model = read_stage(order.files, order.spec);
  if (!model) return failure(model.error());
  const auto& [graph, extras, crops] = *model;
  const auto has_picture = bundle::wants_picture(graph, extras);
  if (!has_picture) return failure(has_picture.error());
  auto planned = choose_plan(graph, *has_picture, order);
  if (auto* failed = std::get_if<BuildFailure>(&planned)) return std::move(*failed);
  const auto& plan = std::get<partition::Plan>(planned);
  Built built{partition::to_json(plan), {}};
  partition::Plan told = plan;
  told.model = "model";  // Workers outside the safe zone must not learn its name.
  for (const partition::Partition& part : plan.partitions) {
    if (cancelled) return BuildFailure{Cause::passing, "the manager is stopping"};
    const Status status = bundle::write(graph, told, part, extras, order.bundles / part.name.text);
    if (!status) return failure(status.error().about(part.name.text));
    built.partitions.push_back(part.name);
  }
  return built;
}

}  // namespace hyps::manager
