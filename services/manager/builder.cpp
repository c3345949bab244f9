#include "services/manager/builder.hpp"

#include <algorithm>
#include <utility>

#include "common/base/file.hpp"
#include "common/plan/bundle/write.hpp"
#include "services/manager/model_folder.hpp"
#include "services/manager/plan_choice.hpp"

namespace hyps::manager {

namespace {

using Cause = PrepareFailed::Cause;

constexpr std::size_t kMaxTextBytes = 16U << 20U;

constexpr const char* kAnyModel = "model";

bool is_manifest_of(const cnn::Graph& graph, const partition::Plan& plan, const BuildOrder& order) {
  const auto file = order.bundles / "manifest.json";
  if (!bundle::write_manifest(bundle::manifest_of(graph, plan, plan.partitions.front()), file))
    return false;
  const auto written = read_file(file, kMaxTextBytes);
  std::error_code ignored;
  std::filesystem::remove(file, ignored);
  const auto is_it = [&](const protocol::FileRef& was) {
    return written && was.name == "manifest.json" && was.digest == digest_of(written->bytes());
  };
  return std::any_of(order.were.begin(), order.were.end(), [&](const auto& bundle) {
    return std::any_of(bundle.files.begin(), bundle.files.end(), is_it);
  });
}

// The plan as bundles tell of it: workers outside the safe zone do not learn what the model is
// called. Bundles of earlier releases say so, and are made again as they were.
partition::Plan as_told(const cnn::Graph& graph, const partition::Plan& plan,
                        const BuildOrder& order) {
  if (order.repairs && is_manifest_of(graph, plan, order)) return plan;
  partition::Plan told = plan;
  told.model = kAnyModel;
  return told;
}

// Such a plan does not depend on the workers.
Result<Built> build_pipeline(const BuildOrder& order) {
  partition::Replication replication;
  if (order.repairs) {
    HYPS_TRY(const partition::Plan old, partition::plan_from_json(order.wanted_plan_json));
    replication = old.partitions[1].replication;
  } else if (!order.wanted_replication.empty()) {
    HYPS_TRY(replication, partition::replication_from_json(order.wanted_replication));
  }
  HYPS_TRY(const bundle::Pipeline pipeline, read_pipeline(order.files, order.options));
  HYPS_TRY(const auto plan, bundle::plan_pipeline(pipeline, order.model.text, replication));
  HYPS_CHECK(bundle::write_pipeline(pipeline, plan, order.bundles));
  Built built{partition::to_json(plan), {}};
  for (const partition::Partition& part : plan.partitions) built.partitions.push_back(part.name);
  return built;
}

}  // namespace

BuildResult build(const BuildOrder& given, const std::atomic<bool>& cancelled) {
  BuildOrder order = given;
  if (order.options.any_zone) {
    for (planning::Device& device : order.devices) device.safe_zone = true;
  }
  if (order.options.has_regions()) {
    auto built = build_pipeline(order);
    return built ? BuildResult(std::move(*built)) : failure(built.error());
  }
  const auto model = read_stage(order.files, order.options);
  if (!model) return failure(model.error());
  const auto& [graph, extras, crops] = *model;
  const auto has_picture = bundle::wants_picture(graph, extras);
  if (!has_picture) return failure(has_picture.error());
  auto planned = choose_plan(graph, *has_picture, order);
  if (auto* failed = std::get_if<BuildFailure>(&planned)) return std::move(*failed);
  const auto& plan = std::get<partition::Plan>(planned);
  Built built{partition::to_json(plan), {}};
  const partition::Plan told = as_told(graph, plan, order);
  for (const partition::Partition& part : plan.partitions) {
    if (cancelled) return BuildFailure{Cause::passing, "the manager is stopping"};
    const Status status = bundle::write(graph, told, part, extras, order.bundles / part.name.text);
    if (!status) return failure(status.error().about(part.name.text));
    built.partitions.push_back(part.name);
  }
  return built;
}

}  // namespace hyps::manager
