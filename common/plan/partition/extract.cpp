#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/model/cnn/weight_scales.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/flow.hpp"
#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/reuse_grid.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/partition/slicing.hpp"
#include "common/plan/partition/strips.hpp"
#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

namespace {

using cnn::NodeSlice;
using cnn::Range;
using cnn::Tensor;

Error foreign(const Partition& partition, const std::string& why) {
  return {ErrorKind::invalid, fmt::format("partition '{}': {}; the plan does not belong to this "
                                          "model: plan it again",
                                          partition.name.text, why)};
}

// Rows along axis 0 lie together: they are shared. Other axes are copied.
Tensor cut_tensor(const Tensor& tensor, std::size_t axis, Range range) {
  std::size_t outer = 1;
  for (std::size_t i = 0; i < axis; ++i) outer *= static_cast<std::size_t>(tensor.shape[i]);
  const auto extent = static_cast<std::size_t>(tensor.shape[axis]);
  const auto begin = static_cast<std::size_t>(range.begin);
  const auto size = static_cast<std::size_t>(range.size());
  Tensor part{tensor.type, tensor.shape, {}};
  part.shape[axis] = range.size();
  const std::size_t row = tensor.data.size() / (outer * extent);
  if (outer == 1) {
    part.data = tensor.data.slice(begin * row, size * row);
    return part;
  }
  std::vector<std::byte> bytes;
  bytes.reserve(outer * size * row);
  for (std::size_t o = 0; o < outer; ++o) {
    const auto rows = tensor.data.bytes().subspan((o * extent + begin) * row, size * row);
    bytes.insert(bytes.end(), rows.begin(), rows.end());
  }
  part.data = Blob::of(std::move(bytes));
  return part;
}

class Extraction {
 public:
  // `strips`: of a tile's first layers.
  Extraction(const cnn::Graph& graph, const Plan& plan, const Partition& partition, int strips,
             bool reuses = false)
      : graph_(graph), plan_(plan), partition_(partition), strips_(strips), reuses_(reuses) {
    part_.name = plan.model + "." + partition.name.text;
    part_.opset = graph.opset;
    part_.adapts = graph.adapts;
    part_.inputs = partition.inputs;
    part_.outputs = partition.outputs;
    if (!partition.overlaps) return;
    const Partition task = as_task(partition, reuses);
    part_.inputs = task.inputs;
    part_.outputs = task.outputs;
  }

  // What a tile reads of the picture is an input of its graph like others.
  Status take_rows_read() {
    if (!reads_picture(partition_)) return {};
    const bool may_read = partition_.kind != Kind::horizontal && graph_.inputs.size() == 1 &&
                          partition_.inputs[0].name == kImageTensor;
    auto rows = may_read ? rows_read(graph_, partition_) : std::nullopt;
    if (!rows) return foreign(partition_, "it cannot read the image");
    part_.inputs[0] = *rows;
    const std::string& whole = graph_.inputs[0].name;
    const auto band = band_of(*rows);
    if (!band) return {};
    cnn::Region& region = given_[whole] = cnn::whole_region(graph_.inputs[0].shape);
    region[0] = band->rows;
    if (band->columns.size() > 0) region.at(1) = band->columns;
    add_concat("read " + whole, 0, {rows->name}, whole);
    return {};
  }

  Result<cnn::Graph> run() {
    const auto nodes = static_cast<std::int64_t>(graph_.nodes.size());
    const Range range = partition_.nodes;
    if (range.begin < 0 || range.end > nodes || range.begin > range.end) {
      return foreign(partition_,
                     fmt::format("it covers nodes {} to {} of {}", range.begin, range.end, nodes));
    }
    HYPS_CHECK(take_rows_read());
    HYPS_CHECK(add_joins());
    if (partition_.kind == Kind::tile) {
      HYPS_CHECK(add_tile());
    } else if (partition_.kind == Kind::horizontal) {
      HYPS_CHECK(add_sliced_nodes());
    } else {
      for (auto i = range.begin; i < range.end; ++i) HYPS_CHECK(add_whole_node(i));
      add_cuts();
    }
    add_empty_inputs();
    add_weight_scales();
    HYPS_CHECK(infer());
    return std::move(part_);
  }

 private:
  // What an input is of a value of the graph.
  struct Piece {
    std::string whole;
    int axis = 0;
    Range range;
    Range columns = {};  // of a cell of a grid
  };

  // nullopt: it is no piece.
  std::optional<Piece> piece_of(const cnn::Value& input) const {
    for (const auto& other : plan_.partitions) {
      if (is_sibling(other.kind) && other.outputs.size() == 1 &&
          other.outputs[0].name == input.name) {
        const Range columns = other.kind == Kind::tile ? cell_of(other).columns : Range();
        return Piece{input.name.substr(0, input.name.rfind('#')), other.slice_axis, other.slice,
                     columns};
      }
    }
    if (graph_.values.contains(input.name)) return std::nullopt;
    const auto band = band_of(input);
    return band ? std::optional(Piece{band->whole, kTileAxis, band->rows, band->columns})
                : std::nullopt;
  }

  struct Join {
    int axis = 0;
    Range range;
    std::vector<std::string> pieces;
    Range columns = {};                   // of each row of a grid's cells
    std::vector<std::string> cells = {};  // of a row that may go on
    Cell row = {};                        // what these are together
  };

  // Cells are joined to rows first. False: it does not follow the one before.
  bool add_cell(const Piece& piece, const std::string& name, Join& join) {
    const bool goes_on = !join.cells.empty() && piece.range == join.row.rows &&
                         piece.columns.begin == join.row.columns.end;
    if (!goes_on) {
      if (!end_row(piece.whole, join) || piece.range.begin != join.range.end) return false;
      join.row = {piece.range, {piece.columns.begin, piece.columns.begin}};
    }
    join.cells.push_back(name);
    join.row.columns.end = piece.columns.end;
    return true;
  }

  // False: it is not as wide as those above it.
  bool end_row(const std::string& whole, Join& join) {
    if (join.cells.empty()) return true;
    if (join.columns.size() == 0) join.columns = join.row.columns;
    if (join.row.columns != join.columns) return false;
    const std::string row = name_of({whole, join.row.rows}) + "#row";
    add_concat("join " + row, 3, std::exchange(join.cells, {}), row);
    join.pieces.push_back(row);
    join.range.end = join.row.rows.end;
    return true;
  }

  void add_concat(const std::string& name, int axis, std::vector<std::string> pieces,
                  const std::string& joined) {
    cnn::Node node;
    node.op = pieces.size() > 1 ? "Concat" : "Identity";
    node.name = unique_node_name(name);
    if (pieces.size() > 1) node.attributes["axis"] = std::int64_t{axis};
    node.inputs = std::move(pieces);
    node.outputs = {joined};
    part_.nodes.push_back(std::move(node));
  }

  Status add_joins() {
    std::map<std::string, Join> joins;
    for (const auto& input : part_.inputs) {
      if (reads_picture(partition_) && &input == part_.inputs.data()) continue;
      const auto piece = piece_of(input);
      if (!piece) continue;
      if (!graph_.values.contains(piece->whole)) {
        return foreign(partition_, fmt::format("there is no tensor '{}'", piece->whole));
      }
      const auto [join, is_first] = joins.emplace(
          piece->whole, Join{piece->axis, {piece->range.begin, piece->range.begin}, {}});
      const bool is_cell = piece->columns.size() > 0;
      const bool follows = is_cell ? add_cell(*piece, input.name, join->second)
                                   : join->second.range.end == piece->range.begin;
      if (!follows) {
        return foreign(partition_,
                       fmt::format("the slices of '{}' are out of order", piece->whole));
      }
      if (is_cell) continue;
      join->second.range.end = piece->range.end;
      join->second.pieces.push_back(input.name);
    }
    for (auto& [whole, join] : joins) HYPS_CHECK(add_join(whole, std::move(join)));
    return {};
  }

  // A tile need not be given all of a map; anything else needs all there is.
  Status add_join(const std::string& whole, Join join) {
    const cnn::Shape& shape = graph_.value(whole).shape;
    const auto axis = static_cast<std::size_t>(join.axis);
    const bool is_grid = join.columns.size() > 0 || !join.cells.empty();
    const bool fits = end_row(whole, join) && axis < shape.size() &&
                      join.range.end <= shape[axis] &&
                      (!is_grid || (shape.size() == 4 && join.columns.end <= shape[3]));
    if (!fits) return foreign(partition_, fmt::format("'{}' has no such slices", whole));
    const Range all_columns = is_grid ? Range{0, shape[3]} : Range();
    if (join.range != Range{0, shape[axis]} || join.columns != all_columns) {
      if (partition_.kind != Kind::tile || join.axis != kTileAxis) {
        return foreign(partition_, fmt::format("the slices of '{}' are not all there", whole));
      }
      cnn::Region& region = given_[whole] = cnn::whole_region(shape);
      region[0] = join.range;
      if (is_grid) region[1] = join.columns;
    }
    add_concat("join " + whole, join.axis, std::move(join.pieces), whole);
    return {};
  }

  // What is given in bands is cut at the end.
  void add_cuts() {
    std::map<std::string, std::vector<Band>> maps;
    for (const auto& output : partition_.outputs) {
      const auto band = band_of(output);
      if (band && !graph_.values.contains(output.name)) maps[band->whole].push_back(*band);
    }
    for (const auto& [whole, bands] : maps) add_cut(whole, bands);
  }

  void add_cut(const std::string& map, const std::vector<Band>& bands) {
    cnn::Node node;
    node.op = "Split";
    node.name = unique_node_name("cut " + map);
    node.inputs = {map};
    node.attributes["axis"] = std::int64_t{kTileAxis};
    std::vector<std::int64_t> sizes;
    for (const Band& band : bands) {
      sizes.push_back(band.rows.size());
      node.outputs.push_back(name_of(band));
    }
    if (graph_.opset < 13) {
      node.attributes["split"] = sizes;
    } else {
      node.inputs.push_back(map + "#sizes");
      const auto count = static_cast<std::int64_t>(sizes.size());
      part_.weights.emplace(node.inputs[1], Tensor::integers({count}, sizes));
    }
    part_.nodes.push_back(std::move(node));
  }

  std::string unique_node_name(std::string name) const {
    const auto taken = [&] {
      return std::any_of(graph_.nodes.begin(), graph_.nodes.end(),
                         [&](const cnn::Node& node) { return node.name == name; });
    };
    while (taken()) name += '_';
    return name;
  }

  Status add_whole_node(std::int64_t index) {
    const cnn::Node& node = graph_.nodes[static_cast<std::size_t>(index)];
    for (const auto& name : node.inputs) {
      if (const auto found = graph_.weights.find(name); found != graph_.weights.end()) {
        part_.weights.insert(*found);
      }
    }
    part_.nodes.push_back(node);
    return {};
  }

  bool append_nodes(const Cell& cell, const std::string& output) {
    const Range nodes = partition_.nodes;
    if (partition_.overlaps) {
      const auto tile = static_cast<std::size_t>(partition_.slice_index);
      return strips_ == 1 &&
             ReuseGrid(graph_, plan_, nodes).append_tile(tile, reuses_, output, given_, part_);
    }
    return strips_ > 1 ? append_tile_in_strips(graph_, nodes, cell, output, given_, strips_, part_)
                       : append_tile(graph_, nodes, cell, output, given_, part_);
  }

  Status add_tile() {
    std::vector<Band> bands;
    for (const auto& output : partition_.outputs) {
      if (const auto band = band_of(output)) bands.push_back(*band);
    }
    const bool is_whole = partition_.outputs.size() == 1;
    const std::string output = is_whole ? partition_.outputs[0].name : bands[0].whole + "#tile";
    const Cell cell = cell_of(partition_);
    if (partition_.slice_axis != kTileAxis || !append_nodes(cell, output))
      return foreign(partition_, "its nodes have no such tile");
    if (is_whole) return {};
    if (cell.columns.size() == 0) {
      add_cut(output, bands);
      return {};
    }
    for (const Band& part : bands) {
      append_crop(output,
                  {{kTileAxis, cnn::relative_to({cell.rows}, {part.rows})[0]},
                   {3, cnn::relative_to({cell.columns}, {part.columns})[0]}},
                  name_of(part), part_);
    }
    return {};
  }

  Status add_sliced_nodes() {
    SliceableRun run;
    run.nodes = partition_.nodes;
    run.start = starting_node(graph_, run.nodes);
    run.axis = partition_.slice_axis;
    if (run.start < 0) return foreign(partition_, "none of its nodes can be sliced");
    auto slices = slice_run(graph_, run, partition_.slice);
    if (!slices) return foreign(partition_, "its nodes cannot be sliced like that");
    std::set<std::string> sliced;
    for (auto& slice : *slices) {
      crop_inputs(slice, sliced);
      sliced.insert(slice.node.outputs[0]);
      add_sliced_node(std::move(slice));
    }
    part_.nodes.back().outputs[0] = partition_.outputs[0].name;
    return {};
  }

  // Inputs arrive whole, also if the slice needs only some of their heads.
  void crop_inputs(NodeSlice& slice, std::set<std::string>& sliced) {
    for (std::size_t i = 0; i < slice.inputs.size(); ++i) {
      std::string& name = slice.node.inputs[i];
      const NodeSlice::Part& part = slice.inputs[i];
      if (part.axis < 0 || graph_.is_weight(name) || sliced.contains(name)) continue;
      const std::string cropped = fmt::format("{}#crop{}", name, part.axis);
      if (sliced.insert(cropped).second)
        append_crop(name, {{part.axis, part.range}}, cropped, part_);
      name = cropped;
    }
  }

  void add_sliced_node(NodeSlice slice) {
    for (auto& [input, tensor] : slice.constants) {
      std::string& name = slice.node.inputs[input];
      name = fmt::format("{}#{}", name, slice.node.name);
      part_.weights.emplace(name, std::move(tensor));
    }
    for (std::size_t i = 0; i < slice.inputs.size(); ++i) {
      std::string& name = slice.node.inputs[i];
      const auto found = graph_.weights.find(name);
      if (found == graph_.weights.end()) continue;
      const NodeSlice::Part& part = slice.inputs[i];
      if (part.axis < 0) {
        part_.weights.insert(*found);
        continue;
      }
      // A weight may be cut in two ways in one partition: the name says which part this is.
      name = fmt::format("{}#{}.{}-{}", name, part.axis, part.range.begin, part.range.end);
      if (part_.weights.contains(name)) continue;
      part_.weights.emplace(
          name, cut_tensor(found->second, static_cast<std::size_t>(part.axis), part.range));
      if (const Tensor* scales = cnn::find_scales(graph_, found->first)) {
        const auto axis = static_cast<std::size_t>(part.axis);
        part_.weights[cnn::scales_name(name)] =
            scales->shape[axis] == 1 ? *scales : cut_tensor(*scales, axis, part.range);
      }
    }
    part_.nodes.push_back(std::move(slice.node));
  }

  // Lets the bundle store quantised weights in 8 bits.
  void add_weight_scales() {
    for (const auto& [name, weight] : part_.weights) {
      const Tensor* scales = cnn::find_scales(graph_, name);
      if (scales != nullptr) part_.weights.emplace(cnn::scales_name(name), *scales);
    }
  }

  // An empty tensor from an earlier partition becomes a constant.
  void add_empty_inputs() {
    std::set<std::string> produced;
    for (const cnn::Node& node : part_.nodes) {
      for (const std::string& name : node.inputs) {
        const auto found = graph_.values.find(name);
        if (found == graph_.values.end() || produced.contains(name)) continue;
        const cnn::Value& value = found->second;
        if (value.bytes() == 0) part_.weights[name] = {value.type, value.shape, {}};
      }
      produced.insert(node.outputs.begin(), node.outputs.end());
    }
  }

  // Shapes are worked out anew, and must be those of the plan.
  Status infer() {
    const std::vector<cnn::Value> outputs = part_.outputs;
    if (auto status = cnn::infer_shapes(part_); !status.ok()) {
      return foreign(partition_, status.error().message);
    }
    for (std::size_t i = 0; i < part_.outputs.size(); ++i) {
      const cnn::Value& planned = outputs[i];
      if (part_.outputs[i].shape == planned.shape && part_.outputs[i].type == planned.type)
        continue;
      return foreign(partition_, fmt::format("tensor '{}' is {} and was planned as {}",
                                             planned.name, cnn::to_string(part_.outputs[i].shape),
                                             cnn::to_string(planned.shape)));
    }
    return {};
  }

  const cnn::Graph& graph_;
  const Plan& plan_;
  const Partition& partition_;
  const int strips_;
  const bool reuses_;
  Regions given_;  // of values that a tile has some rows of
  cnn::Graph part_;
};

}  // namespace

Result<cnn::Graph> extract(const cnn::Graph& graph, const Plan& plan, const Partition& partition) {
  if (!has_layers(partition.kind)) {
    return Error{ErrorKind::invalid, fmt::format("partition '{}' computes no part of the model: {} "
                                                 "has no graph",
                                                 partition.name.text, to_string(partition.kind))};
  }
  if (structure_digest_of(graph) != plan.model_digest.high) {
    return Error{ErrorKind::invalid,
                 fmt::format("plan '{}' was made for another graph than '{}': plan it again",
                             plan.id().text, graph.name)};
  }
  if (graph.adapts && partition.kind == Kind::tile &&
      (partition.overlaps || cell_of(partition).columns.size() > 0)) {
    return invalid(
        "grids of tiles and the reuse of overlaps need an input of one shape, but this model takes "
        "each image's proportions; set 'resize: letterbox' in its YAML file");
  }
  const Partition floats = with_float_maps(graph, partition);
  HYPS_TRY(cnn::Graph part, Extraction(graph, plan, floats, 1).run());
  for (int strips = 2; partition.kind == Kind::tile && strips <= kMostStrips; ++strips) {
    if (whole_footprint(part).activation_bytes <= partition.activation_bytes) break;
    auto other = Extraction(graph, plan, floats, strips).run();
    if (other.ok()) part = std::move(*other);
  }
  HYPS_CHECK(convert_levels(graph, partition, part));
  part.precision = precision_of(graph, partition);
  return part;
}

cnn::Precision precision_of(const cnn::Graph& graph, const Partition& partition) {
  return partition.kind == Kind::vertical ? graph.precision : cnn::Precision::fp32;
}

Result<cnn::Graph> extract_reusing(const cnn::Graph& graph, const Plan& plan,
                                   const Partition& tile) {
  const Partition floats = with_float_maps(graph, tile);
  HYPS_TRY(cnn::Graph part, Extraction(graph, plan, floats, 1, /*reuses=*/true).run());
  HYPS_CHECK(convert_levels(graph, tile, part));
  return part;
}

void save_memory(const cnn::Graph& graph, Plan& plan, std::int64_t bytes_of_strip) {
  for (Partition& partition : plan.partitions) {
    if (partition.kind != Kind::tile) continue;
    // Strips have borders that are computed twice, too.
    const std::int64_t most_flops = partition.cost.flops + partition.cost.flops / 50;
    for (int strips = 2; strips <= kMostStrips; ++strips) {
      const auto part = Extraction(graph, plan, partition, strips).run();
      if (!part.ok()) break;
      const Footprint less = whole_footprint(*part);
      const bool saves = less.activation_bytes + bytes_of_strip < partition.activation_bytes;
      if (!saves || less.cost.flops > most_flops) break;
      partition.cost = less.cost;
      partition.activation_bytes = less.activation_bytes;
    }
  }
}

}  // namespace hyps::partition
