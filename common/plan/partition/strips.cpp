#include "common/plan/partition/strips.hpp"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "common/plan/partition/flow.hpp"
#include "common/plan/partition/slicing.hpp"

namespace hyps::partition {

namespace {

using cnn::Range;

// After the node that makes it, nothing else is needed of what was there before. 0: there is none.
std::int64_t end_of_large_maps(const cnn::Graph& graph, Range nodes) {
  const Flow flow(graph);
  for (auto end = nodes.begin + 1; end < nodes.end; ++end) {
    const cnn::Node& last = graph.nodes[static_cast<std::size_t>(end - 1)];
    if (last.inputs.empty() || !flow.is_value(last.inputs[0])) continue;
    const auto bytes = [&](const std::string& name) {
      return flow.tracked(flow.id_of(name)).bytes;
    };
    const bool is_half = 2 * bytes(last.outputs[0]) <= bytes(last.inputs[0]);
    const bool is_alone =
        flow.crossing(static_cast<int>(end)) == std::vector<int>{flow.id_of(last.outputs[0])};
    if (is_half) return is_alone ? end : 0;
  }
  return 0;
}

// Adds what computes one strip; names that others have too get a number.
void merge(const cnn::Graph& whole, int number, const std::string& result, cnn::Graph strip,
           cnn::Graph& part) {
  std::set<std::string> own;
  for (const cnn::Node& node : strip.nodes) own.insert(node.outputs.begin(), node.outputs.end());
  for (const auto& [name, weight] : strip.weights) {
    if (!whole.weights.contains(name)) own.insert(name);
  }
  own.erase(result);
  const auto renamed = [&](const std::string& name) {
    return own.contains(name) ? fmt::format("{}#strip{}", name, number) : name;
  };
  for (auto& [name, weight] : strip.weights) part.weights.emplace(renamed(name), std::move(weight));
  for (cnn::Node& node : strip.nodes) {
    node.name += fmt::format("#strip{}", number);
    for (std::string& name : node.inputs) name = renamed(name);
    for (std::string& name : node.outputs) name = renamed(name);
    part.nodes.push_back(std::move(node));
  }
}

}  // namespace

bool append_tile_in_strips(const cnn::Graph& graph, Range nodes, const Cell& cell,
                           const std::string& output, const Regions& given, int strips,
                           cnn::Graph& part) {
  const std::int64_t middle = end_of_large_maps(graph, nodes);
  if (middle == 0) return false;
  const std::string& map = graph.nodes[static_cast<std::size_t>(middle - 1)].outputs[0];
  const Regions needs = needed_by_tile(graph, {middle, nodes.end}, cell);
  const auto need = needs.find(map);
  if (needs.size() != 1 || need == needs.end() || need->second.size() != 2) return false;
  const auto [rows, columns] = std::pair(need->second[0], need->second[1]);
  if (rows.size() < strips) return false;
  cnn::Node join;
  join.op = "Concat";
  join.name = "join strips of " + map;
  join.attributes["axis"] = std::int64_t{kTileAxis};
  join.outputs = {map};
  for (const Range some : even_ranges(rows.size(), strips)) {
    const Cell of_strip{{rows.begin + some.begin, rows.begin + some.end}, columns};
    const auto number = static_cast<int>(join.inputs.size());
    join.inputs.push_back(fmt::format("{}#strip{}", map, number));
    cnn::Graph strip;
    strip.opset = part.opset;
    if (!append_tile(graph, {nodes.begin, middle}, of_strip, join.inputs.back(), given, strip)) {
      return false;
    }
    merge(graph, number, join.inputs.back(), std::move(strip), part);
  }
  part.nodes.push_back(std::move(join));
  Regions with_map = given;
  with_map[map] = need->second;
  return append_tile(graph, {middle, nodes.end}, cell, output, with_map, part);
}

}  // namespace hyps::partition
