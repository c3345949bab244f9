#include "services/cli/models/smoke_test.hpp"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>

#include "common/base/units.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "services/cli/models/cut_options.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/pictures.hpp"

namespace hyps::cli {
namespace {

Status check_memory(const char* what, std::int64_t bytes) {
  auto limit = static_cast<rlim_t>(runtime::memory_limit_bytes());
  if (rlimit data{}; ::getrlimit(RLIMIT_DATA, &data) == 0) limit = std::min(limit, data.rlim_cur);
  if (static_cast<rlim_t>(bytes) <= limit) return {};
  return invalid(fmt::format(
      "{} would take {}, but this process may use only {}; export the model with a smaller input, "
      "or deploy it from a machine with more memory",
      what, format_bytes(bytes), format_bytes(static_cast<std::int64_t>(limit))));
}

Status run_once(const Model& model, const image::Ingested& input) {
  HYPS_TRY(const partition::Plan plan, frugal_plan(model.graph));
  for (const partition::Partition& part : plan.partitions) {
    HYPS_CHECK(check_memory("its feature maps", part.activation_bytes));
  }
  const auto engine = engine::make_onednn_engine(1);
  HYPS_TRY(const auto outputs, run_partitioned(model.graph, plan, input.tensors, *engine));
  HYPS_CHECK(answer::report(model.graph.outputs, outputs, model.reader, 1, input.placement));
  return {};
}

}  // namespace

Result<partition::Plan> frugal_plan(const cnn::Graph& graph) {
  Model model;
  model.name = "model";
  model.graph = graph;
  for (const char* memory : {"48M", "96M", "192M", "384M"}) {
    CutOptions cut;
    cut.memory = memory;
    if (auto plan = plan_with(model, cut)) return plan;
  }
  return plan_with(model, {});
}

Status smoke_test(const Model& model) {
  const auto& inputs = model.graph.inputs;
  std::int64_t bytes = 0;
  for (const cnn::Value& input : inputs) bytes += input.bytes();
  for (const cnn::Value& output : model.graph.outputs) bytes += output.bytes();
  HYPS_CHECK(check_memory("its inputs and outputs", bytes));
  const auto image = image::ingest(noise_pictures(1).front(), accepting_images(model).preprocess,
                                   inputs, &onnx::parse_tensor);
  if (image) return run_once(model, *image);

  image::Ingested zeros;
  for (const cnn::Value& input : inputs) {
    zeros.tensors.push_back(
        {input.type, input.shape,
         Blob::of(std::vector<std::byte>(static_cast<std::size_t>(input.bytes())))});
  }
  if (inputs.size() == 1 && inputs[0].shape.size() == 4) {
    fmt::print(stderr, "this model accepts only tensors: {}\n", image.error().message);
  }
  // Zeros may be invalid for this model, for example as sizes, so a failure proves nothing.
  if (const Status status = run_once(model, zeros); !status) {
    fmt::print(stderr, "the model fails on inputs of zeros: {}\n", status.error().message);
  }
  return {};
}

}  // namespace hyps::cli
