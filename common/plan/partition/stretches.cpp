#include "common/plan/partition/stretches.hpp"

#include "common/plan/partition/flow.hpp"

namespace hyps::partition {

std::vector<std::vector<Stretch>> stretches_of(const cnn::Graph& graph,
                                               const std::vector<Layer>& layers,
                                               std::int64_t most_bytes) {
  const Flow flow(graph);
  std::vector<std::vector<Stretch>> stretches(layers.size());
  for (std::size_t begin = 0; begin < layers.size(); ++begin) {
    Sweep sweep(flow, static_cast<int>(layers[begin].nodes.begin), -1);
    for (std::size_t end = begin; end < layers.size(); ++end) {
      while (sweep.end() < layers[end].nodes.end) sweep.add_next();
      const std::int64_t memory = sweep.cost().weight_bytes + sweep.activation_bytes();
      if (memory > most_bytes) break;
      stretches[begin].push_back({memory, sweep.input_bytes()});
    }
  }
  return stretches;
}

std::vector<LayerMap> maps_between(const cnn::Graph& graph, const std::vector<Layer>& layers) {
  const Flow flow(graph);
  std::vector<int> layer_of;  // by node
  for (std::size_t i = 0; i < layers.size(); ++i) {
    layer_of.resize(static_cast<std::size_t>(layers[i].nodes.end), static_cast<int>(i));
  }
  std::vector<LayerMap> maps(static_cast<std::size_t>(flow.values()));
  for (int id = 0; id < flow.values(); ++id) {
    const Flow::Tracked& value = flow.tracked(id);
    const bool is_input = value.producer == Flow::kModelInput;
    maps[static_cast<std::size_t>(id)] = {
        value.value->name,
        value.bytes,
        is_input ? LayerMap::kInput : layer_of[static_cast<std::size_t>(value.producer)],
        {}};
  }
  for (int node = 0; node < flow.size(); ++node) {
    const int layer = layer_of[static_cast<std::size_t>(node)];
    for (const Flow::Read& read : flow.step(node).reads) {
      LayerMap& map = maps[static_cast<std::size_t>(read.id)];
      const bool is_known = !map.readers.empty() && map.readers.back() == layer;
      if (map.maker != layer && !is_known) map.readers.push_back(layer);
    }
  }
  std::erase_if(maps, [](const LayerMap& map) { return map.readers.empty(); });
  return maps;
}

std::vector<bool> ends_of(const cnn::Graph& graph, const std::vector<Layer>& layers) {
  const Flow flow(graph);
  std::vector<bool> ends;
  for (const Layer& layer : layers) {
    bool is_end = false;
    for (auto node = layer.nodes.begin; node < layer.nodes.end; ++node) {
      const Flow::Step& step = flow.step(static_cast<int>(node));
      for (const Flow::Read& read : step.reads) {
        is_end |= flow.tracked(read.id).producer == Flow::kModelInput;
      }
      for (const int id : step.writes) is_end |= flow.tracked(id).output;
    }
    ends.push_back(is_end);
  }
  return ends;
}

}  // namespace hyps::partition
