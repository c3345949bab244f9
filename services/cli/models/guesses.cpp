#include "services/cli/models/guesses.hpp"

#include <algorithm>

#include "common/model/engine/engine.hpp"
#include "common/plan/exposure/guess.hpp"

namespace hyps::cli {

namespace {

// The whole of which a slice or a band is a part: with all parts together more can be guessed.
std::string whole_of(const std::string& tensor) { return tensor.substr(0, tensor.rfind('#')); }

std::vector<Guess> outside(const cnn::Graph& graph, const partition::Plan& plan) {
  std::vector<Guess> maps;
  for (const partition::Partition& part : plan.partitions) {
    if (part.safe_zone || !partition::has_layers(part.kind)) continue;
    for (const cnn::Value& input : part.inputs) {
      const std::string whole = whole_of(input.name);
      const auto value = graph.values.find(whole);
      if (value == graph.values.end() || value->second.type != cnn::DType::f32) continue;
      auto map = std::ranges::find(maps, whole, &Guess::map);
      if (map == maps.end()) map = maps.insert(maps.end(), {whole, {}, 0});
      if (map->taken_by.empty() || map->taken_by.back() != part.name) {
        map->taken_by.push_back(part.name);
      }
    }
  }
  return maps;
}

}  // namespace

Result<std::vector<Guess>> guesses_of(const Model& model, const partition::Plan& plan,
                                      const std::vector<Blob>& pictures) {
  std::vector<Guess> maps = outside(model.graph, plan);
  if (maps.empty()) return maps;
  cnn::Graph graph = model.graph;
  graph.outputs.clear();
  for (const Guess& map : maps) graph.outputs.push_back(graph.value(map.map));
  HYPS_CHECK(cnn::fold_constants(graph));  // what comes after them takes memory only
  const auto engine = engine::make_onednn_engine(0);
  HYPS_TRY(const auto network, engine->compile(graph));
  std::vector<std::vector<exposure::Pair>> pairs(maps.size());
  for (const Blob& picture : pictures) {
    HYPS_TRY(const auto given,
             image::ingest(picture, model.preprocess, graph.inputs, &onnx::parse_tensor));
    HYPS_TRY(const auto made, network->run(given.tensors));
    for (std::size_t i = 0; i < maps.size(); ++i) {
      pairs[i].push_back(
          exposure::pair_of(given.tensors[0], model.preprocess.channels_last, made[i]));
    }
  }
  for (std::size_t i = 0; i < maps.size(); ++i) {
    maps[i].part = exposure::guessed_part(pairs[i]);
  }
  return maps;
}

}  // namespace hyps::cli
