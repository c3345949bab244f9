#include "common/plan/partition/shortcuts.hpp"

#include <algorithm>
#include <utility>

#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

namespace {

using cnn::Value;
using Values = std::vector<Value>;

const Value kImage{kImageTensor, cnn::DType::u8, {}};

// The map itself, or rows of it.
bool is_of(const Value& value, const std::string& map) {
  const auto band = band_of(value);
  return value.name == map || (band && band->whole == map);
}

bool has_any_of(const Values& values, const std::string& map) {
  return std::any_of(values.begin(), values.end(), [&](const auto& v) { return is_of(v, map); });
}

bool has(const Values& values, const std::string& name) {
  return std::any_of(values.begin(), values.end(), [&](const auto& v) { return v.name == name; });
}

bool is_join(const Partition& partition) {
  return partition.kind == Kind::vertical && partition.nodes.size() == 0 &&
         partition.outputs.size() == 1;
}

// Of a join between tiles and report: who makes what it takes. Empty: it is none, or somebody else
// takes part of it.
std::vector<Partition*> tiles_joined(Plan& plan, const Partition& join) {
  std::vector<Partition*> tiles;
  for (Partition& part : plan.partitions) {
    if (&part == &join) continue;
    const bool is_tile = part.kind == Kind::tile && part.outputs.size() == 1;
    const bool gives = is_tile && has(join.inputs, part.outputs[0].name);
    if (gives) tiles.push_back(&part);
    const bool is_report = part.kind == Kind::report;
    if (is_report != has(part.inputs, join.outputs[0].name)) return {};
    for (const Value& input : join.inputs) {
      if (has(part.inputs, input.name)) return {};
    }
  }
  return tiles.size() == join.inputs.size() ? tiles : std::vector<Partition*>();
}

void join_in_report(const std::vector<Partition*>& tiles, const Value& map, Partition& report) {
  const auto at = std::find_if(report.inputs.begin(), report.inputs.end(),
                               [&](const Value& value) { return value.name == map.name; });
  Values bands;
  for (Partition* tile : tiles) {
    const Cell cell = cell_of(*tile);
    tile->outputs[0].name = name_of({map.name, cell.rows, cell.columns});
    bands.push_back(tile->outputs[0]);
  }
  report.inputs.insert(report.inputs.erase(at), bands.begin(), bands.end());
  report.activation_bytes += map.bytes();  // in pieces, and joined
}

}  // namespace

bool let_tiles_read(const cnn::Graph& graph, Plan& plan) {
  if (graph.inputs.size() != 1) return false;
  const std::string& input = graph.inputs[0].name;
  std::vector<Partition*> takers;
  for (Partition& part : plan.partitions) {
    if (has_any_of(part.inputs, input)) takers.push_back(&part);
  }
  const bool are_tiles = std::all_of(takers.begin(), takers.end(), [&](const Partition* part) {
    return part->kind == Kind::tile && rows_read(graph, *part).has_value();
  });
  if (takers.empty() || !are_tiles) return false;
  const auto is_input = [&](const Value& value) { return is_of(value, input); };
  for (Partition* part : takers) {
    std::erase_if(part->inputs, is_input);
    part->inputs.insert(part->inputs.begin(), kImage);
  }
  std::erase_if(plan.partitions.front().outputs, is_input);
  return true;
}

bool let_network_decode(const cnn::Graph& graph, Plan& plan) {
  if (graph.inputs.size() != 1 || graph.inputs[0].shape.size() != 4 || is_fusable(plan))
    return false;
  const std::string& input = graph.inputs[0].name;
  Partition& ingest = plan.partitions[0];
  Partition& first = plan.partitions[1];
  const auto reads = [&](const Partition& part) { return has(part.inputs, input); };
  if (first.kind != Kind::vertical || first.inputs[0].name != input ||
      std::ranges::count_if(plan.partitions, reads) != 1 ||
      !(ingest.worker.empty() || ingest.worker == first.worker)) {
    return false;
  }
  first.inputs[0] = kImage;
  std::erase_if(ingest.outputs, [&](const Value& value) { return value.name == input; });
  ingest.activation_bytes = 0;
  return true;
}

bool network_decodes(const Plan& plan) {
  return plan.partitions.size() > 1 && plan.partitions[1].kind == Kind::vertical &&
         reads_picture(plan.partitions[1]);
}

void let_report_join(Plan& plan) {
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    if (!is_join(plan.partitions[i])) continue;
    const auto tiles = tiles_joined(plan, plan.partitions[i]);
    if (tiles.empty()) continue;
    join_in_report(tiles, plan.partitions[i].outputs[0], plan.partitions.back());
    plan.partitions.erase(plan.partitions.begin() + static_cast<std::ptrdiff_t>(i--));
  }
}

bool reads_picture(const Partition& partition) {
  return partition.kind != Kind::ingest && has(partition.inputs, kImageTensor);
}

std::optional<Value> rows_read(const cnn::Graph& graph, const Partition& partition) {
  const Value& input = graph.inputs[0];
  if (partition.kind == Kind::vertical) return input;
  const Regions needs = needed_by_tile(graph, partition.nodes, cell_of(partition));
  const auto need = needs.find(input.name);
  if (need == needs.end() || need->second.empty()) return std::nullopt;
  const cnn::Region all = cnn::whole_region(input.shape);
  if (need->second == all) return input;
  Band part{input.name, need->second[0]};
  if (all.size() > 1 && need->second.at(1) != all[1]) part.columns = need->second[1];
  Value read = input;
  read.name = name_of(part);
  read.shape[kTileAxis] = part.rows.size();
  if (part.columns.size() > 0) read.shape[3] = part.columns.size();
  return read;
}

bool has_shortcuts(const Plan& plan) {
  const Values& taken = plan.partitions.back().inputs;
  return std::any_of(plan.partitions.begin(), plan.partitions.end(), reads_picture) ||
         std::any_of(taken.begin(), taken.end(),
                     [](const auto& v) { return band_of(v).has_value(); });
}

}  // namespace hyps::partition
