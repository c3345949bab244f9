#include "services/cli/models/local_run.hpp"

#include <fmt/format.h>

#include <cmath>
#include <limits>
#include <map>

#include "common/base/file.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "common/model/engine/executor/weights.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/vision/image/kept_images.hpp"
#include "services/worker/runner.hpp"

namespace hyps::cli {

namespace {

using Blobs = std::map<std::string, Blob>;

Result<std::vector<Blob>> collect(const Blobs& tensors, const std::vector<cnn::Value>& values) {
  std::vector<Blob> found;
  for (const cnn::Value& value : values) {
    const auto tensor = tensors.find(value.name);
    if (tensor == tensors.end()) {
      return Error{ErrorKind::invalid, "the plan gives no tensor '" + value.name + "'"};
    }
    found.push_back(tensor->second);
  }
  return found;
}

Status run_bundle(const std::filesystem::path& folder, const partition::Partition& part,
                  engine::Engine& engine, image::KeptImages& images, Blobs& tensors) {
  auto runner = worker::open_bundle(folder / part.name.text, partition::to_string(part.kind),
                                    engine, {}, image::kNoLimit, &images);
  if (!runner) return runner.error().about(part.name.text);
  const auto run = [&](std::optional<int> number) -> Status {
    if (number) tensors[partition::kNumberTensor] = Blob::of(std::to_string(*number));
    HYPS_TRY(auto inputs, collect(tensors, (*runner)->inputs()));
    for (const cnn::Value& value : (*runner)->optional_inputs()) {
      if (!partition::uses_regions(part) || !tensors.contains(value.name)) break;
      inputs.push_back(tensors.at(value.name));
    }
    auto outputs = (*runner)->run(inputs);
    if (!outputs) return outputs.error().about(part.name.text);
    for (std::size_t i = 0; i < part.outputs.size(); ++i) {
      const std::string& name = part.outputs[i].name;
      tensors[number ? protocol::numbered(name, *number) : name] = (*outputs)[i];
    }
    return {};
  };
  if (part.kind != partition::Kind::region) return run(std::nullopt);
  const std::size_t rows = tensors.at(part.inputs.back().name).size() / partition::kRegionRowBytes;
  for (std::size_t row = 1; row < rows; ++row) HYPS_CHECK(run(static_cast<int>(row - 1)));
  return {};
}

}  // namespace

void warn_of_missing_fp16(const cnn::Graph& graph, const engine::Engine& engine) {
  if (graph.precision != cnn::Precision::fp16 || engine.has_fp16()) return;
  fmt::print(stderr,
             "This processor has no fp16 arithmetic, so the model runs in fp32. On a PC with AVX2, "
             "HYPS_ENGINE=xnnpack emulates it.\n");
}

Result<std::vector<cnn::Tensor>> run_whole(const cnn::Graph& graph,
                                           const std::vector<cnn::Tensor>& inputs,
                                           engine::Engine& engine) {
  HYPS_TRY(const auto executable, engine.compile(graph));
  return executable->run(inputs);
}

Result<std::map<std::string, cnn::Tensor>> run_all(const cnn::Graph& graph,
                                                   const partition::Plan& plan,
                                                   const std::vector<cnn::Tensor>& given,
                                                   engine::Engine& engine, Kept kept) {
  std::map<std::string, const partition::Partition*> last_readers;
  for (const partition::Partition& part : plan.partitions) {
    for (const cnn::Value& input : part.inputs) last_readers[input.name] = &part;
  }
  for (const cnn::Value& output : graph.outputs) last_readers.erase(output.name);
  std::map<std::string, cnn::Tensor> tensors;
  for (std::size_t i = 0; i < graph.inputs.size(); ++i) {
    tensors[graph.inputs[i].name] = given.at(i);
  }
  for (const partition::Partition& part : plan.partitions) {
    if (part.kind == partition::Kind::ingest || part.kind == partition::Kind::report) continue;
    HYPS_TRY(const cnn::Graph piece, partition::extract(graph, plan, part));
    HYPS_TRY(const auto executable, engine.compile(piece));
    std::vector<cnn::Tensor> inputs;
    for (const cnn::Value& value : piece.inputs) inputs.push_back(tensors.at(value.name));
    HYPS_TRY(const auto outputs, executable->run(inputs));
    for (std::size_t i = 0; i < outputs.size(); ++i) tensors[piece.outputs[i].name] = outputs[i];
    for (const cnn::Value& input : part.inputs) {
      if (kept == Kept::outputs && last_readers[input.name] == &part) tensors.erase(input.name);
    }
    for (const auto& [name, weight] : piece.weights) engine::give_back(weight.data.bytes());
  }
  return tensors;
}

Result<std::vector<cnn::Tensor>> run_partitioned(const cnn::Graph& graph,
                                                 const partition::Plan& plan,
                                                 const std::vector<cnn::Tensor>& inputs,
                                                 engine::Engine& engine) {
  HYPS_TRY(const auto tensors, run_all(graph, plan, inputs, engine, Kept::outputs));
  std::vector<cnn::Tensor> outputs;
  for (const cnn::Value& value : graph.outputs) outputs.push_back(tensors.at(value.name));
  return outputs;
}

Result<FolderResult> run_folder(const std::filesystem::path& folder, const Blob& payload,
                                engine::Engine& engine) {
  HYPS_TRY(const Blob text, read_file(folder / "plan.json", 16U << 20U));
  HYPS_TRY(const auto plan, partition::plan_from_json(std::string(text.text())));
  HYPS_CHECK(partition::check(plan));
  Blobs tensors{{partition::kImageTensor, payload}};
  image::KeptImages images;
  for (const partition::Partition& part : plan.partitions) {
    HYPS_CHECK(run_bundle(folder, part, engine, images, tensors));
  }
  FolderResult result;
  result.answer = std::string(tensors.at(partition::kAnswerTensor).text());
  if (partition::has_regions(plan)) return result;
  result.output_values = plan.partitions.back().inputs;
  std::erase_if(result.output_values,
                [](const cnn::Value& value) { return value.name == partition::kPictureTensor; });
  std::vector<cnn::Tensor> outputs;
  for (const cnn::Value& value : result.output_values) {
    outputs.push_back({value.type, value.shape, tensors.at(value.name)});
  }
  result.outputs = partition::join_bands(result.output_values, outputs);
  result.output_values = partition::joined_bands(result.output_values);
  return result;
}

double relative_error(const cnn::Tensor& a, const cnn::Tensor& b) {
  constexpr double kInfinite = std::numeric_limits<double>::infinity();
  if (a.shape != b.shape || a.type != b.type) return kInfinite;
  if (a.type != cnn::DType::f32) return a.data == b.data ? 0 : kInfinite;
  const auto x = a.f32();
  const auto y = b.f32();
  double largest_error = 0;
  double largest = 0;
  for (std::size_t i = 0; i < x.size(); ++i) {
    if (x[i] == y[i] || (std::isnan(x[i]) && std::isnan(y[i]))) {
      if (std::isfinite(y[i])) largest = std::max(largest, std::abs(static_cast<double>(y[i])));
      continue;
    }
    if (!std::isfinite(x[i]) || !std::isfinite(y[i])) return kInfinite;
    largest_error = std::max(largest_error, std::abs(static_cast<double>(x[i]) - y[i]));
    largest = std::max(largest, std::abs(static_cast<double>(y[i])));
  }
  if (largest_error == 0) return 0;
  return largest == 0 ? kInfinite : largest_error / largest;
}

}  // namespace hyps::cli
