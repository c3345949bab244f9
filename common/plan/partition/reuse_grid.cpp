#include "common/plan/partition/reuse_grid.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/plan/partition/tiling.hpp"

namespace hyps::partition {

namespace {

using cnn::Range;
using cnn::Region;

constexpr std::size_t kRows = 0;
constexpr std::size_t kColumns = 1;

cnn::Shape shape_of(const cnn::Graph& graph, const Border& border) {
  const cnn::Shape& whole = graph.value(border.value).shape;
  return {whole[0], whole[1], border.region[kRows].size(), border.region[kColumns].size()};
}

void append_reshape(const std::string& input, const cnn::Shape& shape, const std::string& output,
                    cnn::Graph& part) {
  cnn::Node node;
  node.op = "Reshape";
  node.name = "reshape " + output;
  node.inputs = {input, output + ".shape"};
  node.outputs = {output};
  part.weights.emplace(node.inputs[1], cnn::Tensor::integers({std::ssize(shape)}, shape));
  part.nodes.push_back(std::move(node));
}

void append_packing(const Overlap& overlap, cnn::Graph& part) {
  std::vector<std::string> flat;
  for (const Border& border : overlap.borders) {
    append_reshape(border.tensor, {-1}, flat.emplace_back(border.tensor + ".flat"), part);
  }
  append_join(std::move(flat), 0, overlap.value.name, part);
}

void append_unpacking(const cnn::Graph& graph, const Overlap& overlap, cnn::Graph& part) {
  Range range;
  for (const Border& border : overlap.borders) {
    const cnn::Shape shape = shape_of(graph, border);
    range = {range.end, range.end + cnn::element_count(shape)};
    append_crop(overlap.value.name, {{0, range}}, border.tensor + ".flat", part);
    append_reshape(border.tensor + ".flat", shape, border.tensor, part);
  }
}

}  // namespace

ReuseGrid::ReuseGrid(const cnn::Graph& graph, const Plan& plan, Range nodes)
    : graph_(graph), nodes_(nodes) {
  for (const Partition& part : plan.partitions) {
    if (part.kind != Kind::tile || part.nodes != nodes) continue;
    tiles_.push_back(&part);
    if (part.slice == tiles_.front()->slice) ++columns_;
  }
}

bool ReuseGrid::is_odd(std::size_t tile, std::size_t axis) const {
  return (axis == kRows ? tile / columns_ : tile % columns_) % 2 == 1;
}

int ReuseGrid::stage(std::size_t tile) const {
  return (is_odd(tile, kRows) ? 1 : 0) + (is_odd(tile, kColumns) ? 1 : 0);
}

std::optional<std::size_t> ReuseGrid::neighbour(std::size_t tile, std::size_t axis,
                                                bool after) const {
  const std::size_t step = axis == kRows ? columns_ : 1;
  if (after ? tile + step >= tiles_.size() : tile < step) return std::nullopt;
  const std::size_t other = after ? tile + step : tile - step;
  if (axis == kColumns && other / columns_ != tile / columns_) return std::nullopt;
  return other;
}

// Takes from both ends of the axis what the neighbours hold. A tile must compute something of every
// value, so it takes nothing if they hold it all.
Region ReuseGrid::narrow(std::size_t tile, std::size_t axis, const std::string& value,
                         Region needed, Geometry& geometry) {
  if (!is_odd(tile, axis)) return needed;
  Region own = needed;
  std::map<std::size_t, Region> strips;
  for (const bool after : {false, true}) {
    const auto other = neighbour(tile, axis, after);
    if (!other) continue;
    const Regions& all = geometry_of(*other).held;
    const auto held = all.find(value);
    if (held == all.end()) continue;
    Region strip = needed;
    if (after) {
      strip[axis].begin = std::max(needed[axis].begin, held->second[axis].begin);
    } else {
      strip[axis].end = std::min(needed[axis].end, held->second[axis].end);
    }
    if (strip[axis].size() <= 0 || cnn::hull(held->second, strip) != held->second) continue;
    own[axis] =
        after ? Range{own[axis].begin, strip[axis].begin} : Range{strip[axis].end, own[axis].end};
    strips[*other] = std::move(strip);
  }
  if (own[axis].size() <= 0) return needed;
  for (auto& [other, strip] : strips)
    geometry.taken[other].push_back({value, std::move(strip), {}});
  return own;
}

const ReuseGrid::Geometry& ReuseGrid::geometry_of(std::size_t tile) {
  if (const auto known = geometries_.find(tile); known != geometries_.end()) return known->second;
  Geometry geometry;
  const auto narrow_both = [&](const std::string& value, const Region& needed) {
    if (needed.size() != 2 || graph_.value(value).type != cnn::DType::f32) return needed;
    geometry.held[value] = needed;
    Region own =
        narrow(tile, kRows, value, narrow(tile, kColumns, value, needed, geometry), geometry);
    if (own != needed) geometry.own[value] = own;
    return own;
  };
  const Region cell = region_with(graph_, nodes_, cell_of(*tiles_[tile]));
  if (cell.empty() || !tile_group(graph_, nodes_, cell, narrow_both)) geometry = {};
  return geometries_[tile] = std::move(geometry);
}

Overlap ReuseGrid::overlap(std::size_t from, std::size_t to, std::vector<Border> borders) const {
  cnn::Value value{
      fmt::format("{}{}>{}", kOverlapPrefix, tiles_[from]->name.text, tiles_[to]->name.text),
      cnn::DType::f32,
      {0}};
  for (Border& border : borders) {
    border.tensor = fmt::format("{}:{}", value.name, value.shape[0]);
    value.shape[0] += cnn::element_count(shape_of(graph_, border));
  }
  return {std::move(value), std::move(borders)};
}

std::vector<Overlap> ReuseGrid::taken_by(std::size_t tile) {
  std::vector<Overlap> overlaps;
  for (const auto& [from, borders] : geometry_of(tile).taken)
    overlaps.push_back(overlap(from, tile, borders));
  return overlaps;
}

std::vector<Overlap> ReuseGrid::given_by(std::size_t tile) {
  std::vector<Overlap> overlaps;
  for (const std::size_t axis : {kRows, kColumns}) {
    for (const bool after : {false, true}) {
      const auto to = is_odd(tile, axis) ? std::nullopt : neighbour(tile, axis, after);
      if (!to) continue;
      const auto& taken = geometry_of(*to).taken;
      if (taken.contains(tile)) overlaps.push_back(overlap(tile, *to, taken.at(tile)));
    }
  }
  return overlaps;
}

bool ReuseGrid::append_tile(std::size_t tile, bool reuses, const std::string& output,
                            const Regions& given, cnn::Graph& part) {
  if (tile >= tiles_.size()) return false;
  Exchange exchange;
  if (reuses) {
    exchange.own = geometry_of(tile).own;
    for (const Overlap& taken : taken_by(tile)) {
      append_unpacking(graph_, taken, part);
      exchange.taken.insert(exchange.taken.end(), taken.borders.begin(), taken.borders.end());
    }
  }
  const std::vector<Overlap> gives = given_by(tile);
  for (const Overlap& one : gives)
    exchange.given.insert(exchange.given.end(), one.borders.begin(), one.borders.end());
  if (!partition::append_tile(graph_, nodes_, cell_of(*tiles_[tile]), output, given, part,
                              exchange))
    return false;
  for (const Overlap& one : gives) append_packing(one, part);
  return true;
}

}  // namespace hyps::partition
