#include "services/cli/cluster/known_images.hpp"

#include <fmt/format.h>

#include <limits>
#include <map>

#include "common/base/file.hpp"
#include "common/cluster/voting/known.hpp"
#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/partition.hpp"
#include "services/cli/models/local_run.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kMaxKnownImages = 8;
constexpr int kTopLabels = 5;  // as the report partition tells

using KnownTensors = std::map<std::string, cnn::Tensor>;

// Between layers: as the partitions of a cluster compute them, bit for bit on a machine like this.
Result<KnownTensors> between_layers(const Model& model, const std::vector<cnn::Tensor>& inputs,
                                    engine::Engine& engine) {
  partition::Request request;
  request.model_name = model.name;
  request.threshold.value = std::numeric_limits<std::int64_t>::max() / 2;
  for (const partition::Layer& layer : partition::layers_of(model.graph)) {
    request.cut_after.push_back(layer.name);
  }
  HYPS_TRY(const partition::Plan plan, partition::make_plan(model.graph, request));
  return run_all(model.graph, plan, inputs, engine);
}

// Within layers that may be cut into slices: before and after the nodes that are.
Status add_within_layers(const Model& model, const std::vector<cnn::Tensor>& inputs,
                         engine::Engine& engine, KnownTensors& tensors) {
  cnn::Graph graph = model.graph;
  const std::size_t own = graph.outputs.size();
  const auto add = [&](std::int64_t node) {
    for (const std::string& name : graph.nodes[static_cast<std::size_t>(node)].outputs) {
      if (!tensors.contains(name)) graph.outputs.push_back(graph.value(name));
    }
  };
  for (const partition::Layer& layer : partition::layers_of(model.graph)) {
    if (layer.slice_axis < 0) continue;
    const std::int64_t sliced = layer.nodes.begin + layer.leading_nodes;
    if (layer.leading_nodes > 0) add(sliced - 1);
    if (layer.sliced_nodes > 0) add(sliced + layer.sliced_nodes - 1);
  }
  if (graph.outputs.size() == own) return {};
  HYPS_TRY(const auto values, run_whole(graph, inputs, engine));
  for (std::size_t i = own; i < values.size(); ++i) tensors[graph.outputs[i].name] = values[i];
  return {};
}

// Every feature map at which any plan may cut, and the answer (common/cluster/voting/known.hpp).
Result<std::string> known_maps(const Model& model, const std::string& image,
                               engine::Engine& engine) {
  HYPS_TRY(const auto made, load_inputs(image, model));
  HYPS_TRY(KnownTensors tensors, between_layers(model, made.tensors, engine));
  HYPS_CHECK(add_within_layers(model, made.tensors, engine, tensors));
  std::vector<std::pair<std::string, Blob>> maps;
  const auto codes = partition::level_codes(model.graph);
  for (const auto& [name, tensor] : tensors) {
    if (tensor.type == cnn::DType::f32) maps.emplace_back(name, tensor.data);
    if (!codes.contains(name)) continue;
    const cnn::Quantiser& quantiser = codes.at(name).quantiser;
    std::vector<std::uint8_t> levels;
    for (const float value : tensor.f32()) {
      levels.push_back(
          static_cast<std::uint8_t>(quantiser.level_of(value) - cnn::Quantiser::kLowest));
    }
    maps.emplace_back(partition::levels_name(name), Blob::of(std::move(levels)));
  }
  std::vector<cnn::Tensor> outputs;
  for (const cnn::Value& output : model.graph.outputs) outputs.push_back(tensors.at(output.name));
  HYPS_TRY(std::string answer,
           answer::report(model.graph.outputs, outputs, model.reader, kTopLabels, made.placement));
  maps.emplace_back(partition::kAnswerTensor, Blob::of(std::move(answer)));
  return voting::encode_known(maps);
}

}  // namespace

Status add_known(const Model& model, const std::vector<std::string>& images,
                 const std::filesystem::path& scratch, Files& files) {
  if (images.size() > kMaxKnownImages) {
    return Error{ErrorKind::invalid, fmt::format("at most {} --known images", kMaxKnownImages)};
  }
  const auto engine = engine::make_onednn_engine(0);
  for (std::size_t i = 0; i < images.size(); ++i) {
    auto maps = known_maps(model, images[i], *engine);
    if (!maps) return maps.error().about(images[i]);
    const std::string name = fmt::format("known-{}", i);
    HYPS_CHECK(write_file(scratch / (name + ".maps"), *maps));
    files.emplace_back(images[i], name + ".image");
    files.emplace_back(scratch / (name + ".maps"), name + ".maps");
  }
  return {};
}

}  // namespace hyps::cli
