#include "common/plan/partition/tile_graph.hpp"

#include <fmt/format.h>

#include <map>
#include <set>
#include <utility>

#include "common/plan/partition/tiling.hpp"

namespace hyps::partition {

namespace {

using cnn::Node;
using cnn::NodeTile;
using cnn::Range;
using cnn::Region;
using cnn::Tensor;

class TileGraph {
 public:
  TileGraph(const cnn::Graph& graph, const Regions& given, const Exchange& exchange,
            cnn::Graph& part)
      : graph_(graph), exchange_(exchange), part_(part), held_(given) {}

  void add(const GroupTile& group, const Region& wanted, const std::string& output) {
    for (const NodeTile& tile : group.nodes) {
      add_node(tile);
      join_borders(tile.node.outputs[0]);
      crop_borders(tile.node.outputs[0]);
    }
    const std::string& result = group.nodes.back().node.outputs[0];
    const Node& last = part_.nodes.back();
    if (cuts_of(result, wanted).empty() && last.outputs[0] == result) {
      part_.nodes.back().outputs[0] = output;
    } else {
      append_crop(result, cuts_of(result, wanted), output, part_);
    }
  }

 private:
  using Cuts = std::vector<Cut>;

  // Of the region of a value, counted in the whole value. Empty: all that is held of it.
  Cuts cuts_of(const std::string& name, const Region& region) const {
    const auto found = held_.find(name);
    const cnn::Shape& shape = graph_.value(name).shape;
    const Region held = found == held_.end() ? cnn::whole_region(shape) : found->second;
    const Region wanted = cnn::relative_to(held, region);
    Cuts cuts;
    for (std::size_t i = 1; i <= wanted.size(); ++i) {
      const std::size_t axis = shape.size() - i;
      const Range range = wanted[wanted.size() - i];
      const std::int64_t extent = i <= held.size() ? held[held.size() - i].size() : shape[axis];
      if (range != Range{0, extent}) cuts.push_back({static_cast<std::int64_t>(axis), range});
    }
    return cuts;
  }

  void add_node(const NodeTile& tile) {
    Node node = tile.node;
    for (std::size_t i = 0; i < node.inputs.size(); ++i) {
      std::string& name = node.inputs[i];
      if (const auto constant = tile.constants.find(i); constant != tile.constants.end()) {
        name = fmt::format("{}#{}.{}", name, node.name, i);  // one may be several inputs
        part_.weights.emplace(name, constant->second);
      } else if (const auto weight = graph_.weights.find(name); weight != graph_.weights.end()) {
        name = add_weight(name, weight->second, i < tile.inputs.size() ? tile.inputs[i] : Region());
      } else if (!name.empty() && i < tile.inputs.size()) {
        name = cropped(name, tile.inputs[i]);
      }
    }
    for (const auto& output : node.outputs) held_[output] = tile.output;
    part_.nodes.push_back(std::move(node));
  }

  // Puts the neighbours' borders around what the last node has computed: rows first, then columns.
  void join_borders(const std::string& value) {
    const auto own = exchange_.own.find(value);
    if (own == exchange_.own.end()) return;
    std::string joined = part_.nodes.back().outputs[0] = value + "#own";
    Region region = own->second;
    if (const Cuts cuts = cuts_of(value, region); !cuts.empty()) {
      append_crop(std::exchange(joined, value + "#cropped"), cuts, value + "#cropped", part_);
    }
    for (std::size_t axis = 0; axis < 2; ++axis) {
      std::vector<std::string> pieces{joined};
      for (const Border& border : exchange_.taken) {
        if (border.value != value || border.region[1 - axis] != region[1 - axis]) continue;
        pieces.insert(
            border.region[axis].begin < region[axis].begin ? pieces.begin() : pieces.end(),
            border.tensor);
        region = cnn::hull(region, border.region);
      }
      if (pieces.size() == 1) continue;
      joined = fmt::format("{}#joined{}", value, axis);
      append_join(std::move(pieces), kTileAxis + static_cast<std::int64_t>(axis), joined, part_);
    }
    part_.nodes.back().outputs[0] = value;
    held_[value] = region;
  }

  void crop_borders(const std::string& value) {
    for (const Border& border : exchange_.given) {
      if (border.value != value) continue;
      const Cuts cuts = cuts_of(value, border.region);
      cuts.empty() ? append_join({value}, 0, border.tensor, part_)
                   : append_crop(value, cuts, border.tensor, part_);
    }
  }

  std::string add_weight(const std::string& name, const Tensor& weight, const Region& region) {
    Tensor part = cnn::crop(weight, region);
    if (part.shape == weight.shape) {
      part_.weights.emplace(name, weight);
      return name;
    }
    std::string renamed = name + "#";
    for (const Range range : region) renamed += fmt::format("{}-{}.", range.begin, range.end);
    part_.weights.emplace(renamed, std::move(part));
    return renamed;
  }

  // Each region of a value is cropped once.
  std::string cropped(const std::string& name, const Region& region) {
    const Cuts cuts = cuts_of(name, region);
    if (cuts.empty()) return name;
    std::string output = name + "#";
    for (const Cut& cut : cuts) {
      output += fmt::format("{}:{}-{}.", cut.axis, cut.range.begin, cut.range.end);
    }
    if (crops_.insert(output).second) append_crop(name, cuts, output, part_);
    return output;
  }

  const cnn::Graph& graph_;
  const Exchange& exchange_;
  cnn::Graph& part_;
  Regions held_;  // of values made here, and of those from outside that are not given whole
  std::set<std::string> crops_;
};

bool lies_in(Range part, Range all) {
  return part.begin >= 0 && part.begin < part.end && part.end <= all.end;
}

bool holds(const Region& outer, const Region& inner) { return cnn::hull(outer, inner) == outer; }

}  // namespace

Region region_with(const cnn::Graph& graph, Range nodes, const Cell& cell) {
  const auto count = static_cast<std::int64_t>(graph.nodes.size());
  if (nodes.begin < 0 || nodes.begin >= nodes.end || nodes.end > count) return {};
  const Node& last = graph.nodes[static_cast<std::size_t>(nodes.end - 1)];
  if (last.outputs.empty()) return {};
  Region wanted = cnn::whole_region(graph.value(last.outputs[0]).shape);
  if (wanted.empty() || !lies_in(cell.rows, wanted[0])) return {};
  wanted[0] = cell.rows;
  if (cell.columns.size() == 0) return wanted;
  if (wanted.size() < 2 || !lies_in(cell.columns, wanted[1])) return {};
  wanted[1] = cell.columns;
  return wanted;
}

void append_join(std::vector<std::string> pieces, std::int64_t axis, const std::string& output,
                 cnn::Graph& part) {
  Node node;
  node.op = pieces.size() > 1 ? "Concat" : "Identity";
  node.name = "join " + output;
  if (pieces.size() > 1) node.attributes["axis"] = axis;
  node.inputs = std::move(pieces);
  node.outputs = {output};
  part.nodes.push_back(std::move(node));
}

void append_crop(const std::string& value, const std::vector<Cut>& cuts, const std::string& output,
                 cnn::Graph& part) {
  std::vector<std::int64_t> axes;
  std::vector<std::int64_t> starts;
  std::vector<std::int64_t> ends;
  for (const Cut& cut : cuts) {
    axes.push_back(cut.axis);
    starts.push_back(cut.range.begin);
    ends.push_back(cut.range.end);
  }
  Node node;
  node.op = "Slice";
  node.name = "crop " + output;
  node.inputs = {value};
  node.outputs = {output};
  if (part.opset < 10) {
    node.attributes = {{"axes", axes}, {"starts", starts}, {"ends", ends}};
  } else {
    for (auto& [what, list] : {std::pair{".starts", &starts}, {".ends", &ends}, {".axes", &axes}}) {
      node.inputs.push_back(output + what);
      const auto count = static_cast<std::int64_t>(list->size());
      part.weights.emplace(output + what, Tensor::integers({count}, *list));
    }
  }
  part.nodes.push_back(std::move(node));
}

Regions needed_by_tile(const cnn::Graph& graph, Range nodes, const Cell& cell) {
  const Region wanted = region_with(graph, nodes, cell);
  if (wanted.empty()) return {};
  auto group = tile_group(graph, nodes, wanted);
  return group ? std::move(group->inputs) : Regions();
}

bool append_tile(const cnn::Graph& graph, Range nodes, const Cell& cell, const std::string& output,
                 const Regions& given, cnn::Graph& part, const Exchange& exchange) {
  const Region wanted = region_with(graph, nodes, cell);
  if (wanted.empty()) return false;
  const auto group =
      tile_group(graph, nodes, wanted, [&](const std::string& value, const Region& needed) {
        const auto own = exchange.own.find(value);
        return own == exchange.own.end() ? needed : own->second;
      });
  if (!group) return false;
  for (const auto& [name, region] : given) {
    const auto need = group->inputs.find(name);
    if (need != group->inputs.end() && !holds(region, need->second)) return false;
  }
  TileGraph(graph, given, exchange, part).add(*group, wanted, output);
  return true;
}

}  // namespace hyps::partition
