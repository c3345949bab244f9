#include "common/plan/partition/banding.hpp"

#include <algorithm>
#include <set>

#include "common/model/cnn/limits.hpp"
#include "common/plan/partition/flow.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

namespace {

using cnn::Range;
using cnn::Value;

std::int64_t bytes_of_row(const Value& map) { return map.bytes() / map.shape[kTileAxis]; }

Value part_of(const Value& map, std::string name, Range rows) {
  Value part = map;
  part.name = std::move(name);
  part.shape[kTileAxis] = rows.size();
  return part;
}

// How a map comes to the tiles of one group: in which pieces, and which of them each tile takes.
struct Pieces {
  std::vector<Value> values;
  std::vector<Range> rows;   // of each
  std::vector<Range> taken;  // by tile: [begin, end) of the pieces

  [[nodiscard]] std::int64_t bytes_taken() const {
    std::int64_t bytes = 0;
    for (const Range some : taken) {
      for (auto i = some.begin; i < some.end; ++i) {
        bytes += values[static_cast<std::size_t>(i)].bytes();
      }
    }
    return bytes;
  }
  [[nodiscard]] std::int64_t messages() const {
    auto count = static_cast<std::int64_t>(values.size());
    for (const Range some : taken) count += some.size();
    return count;
  }
};

// Those that hold any of the rows.
Range pieces_with(const std::vector<Range>& pieces, Range rows) {
  Range some{0, static_cast<std::int64_t>(pieces.size())};
  while (some.size() > 1 && pieces[static_cast<std::size_t>(some.begin)].end <= rows.begin) {
    ++some.begin;
  }
  while (some.size() > 1 && pieces[static_cast<std::size_t>(some.end - 1)].begin >= rows.end) {
    --some.end;
  }
  return some;
}

// Cut wherever a tile's rows begin or end.
Pieces bands_for(const Value& map, const std::vector<Range>& needs) {
  std::set<std::int64_t> cuts;
  for (const Range rows : needs) {
    cuts.insert(rows.begin);
    cuts.insert(rows.end);
  }
  cuts.erase(cuts.begin());
  cuts.erase(std::prev(cuts.end()));  // rows that nobody needs go with those beside them
  cuts.insert(map.shape[kTileAxis]);
  Pieces pieces;
  std::int64_t begin = 0;
  for (const std::int64_t end : cuts) {
    if (end == begin) continue;
    pieces.rows.push_back({begin, end});
    pieces.values.push_back(part_of(map, name_of({map.name, {begin, end}}), {begin, end}));
    begin = end;
  }
  for (const Range rows : needs) pieces.taken.push_back(pieces_with(pieces.rows, rows));
  return pieces;
}

std::string footprint_key(const Partition& part) {
  std::string key = cnn::to_string(cnn::Shape{part.nodes.begin, part.nodes.end, part.slice.begin,
                                              part.overlaps ? part.slice_count : 0});
  for (const auto* values : {&part.inputs, &part.outputs}) {
    for (const Value& value : *values) key += value.name + cnn::to_string(value.shape);
  }
  return key;
}

class Banding {
 public:
  Banding(const cnn::Graph& graph, Plan& plan, std::int64_t bytes_of_message, FootprintCache& cache)
      : graph_(graph), plan_(plan), bytes_of_message_(bytes_of_message), cache_(cache) {}

  void run() {
    auto& all = plan_.partitions;
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (all[i].kind != Kind::tile || all[i].slice_index != 0) continue;
      group_ = i;
      size_ = static_cast<std::size_t>(all[i].slice_count);
      take_fewer_tiles();
      for (const Value& input : std::vector<Value>(all[i].inputs)) try_bands(input);
    }
  }

 private:
  Partition& tile(std::size_t i) { return plan_.partitions[group_ + i]; }

  // What each tile needs of a value. Empty: it has no rows, or there is no such tile.
  std::vector<cnn::Region> regions_needed(const std::string& value) {
    std::vector<cnn::Region> needs;
    for (std::size_t i = 0; i < size_; ++i) {
      const auto regions = needed_by_tile(graph_, tile(i).nodes, cell_of(tile(i)));
      const auto region = regions.find(value);
      if (region == regions.end() || region->second.empty()) return {};
      needs.push_back(region->second);
    }
    return needs;
  }
  std::vector<Range> needs_of(const std::string& value) {
    std::vector<Range> rows;
    for (const cnn::Region& region : regions_needed(value)) rows.push_back(region[0]);
    return rows;
  }

  // The last group's tiles, which this one takes all of so far: "T#0.4" to "T#3.4".
  void take_fewer_tiles() {
    std::vector<std::size_t> makers;
    Pieces pieces;
    std::string whole;
    bool is_grid = false;
    for (std::size_t i = 0; i < plan_.partitions.size(); ++i) {
      const Partition& maker = plan_.partitions[i];
      if (maker.kind != Kind::tile || !takes(tile(0), maker.outputs[0].name)) continue;
      is_grid = is_grid || cell_of(maker).columns.size() > 0;
      const std::string made = whole_of(maker.outputs[0]);
      if (!whole.empty() && made != whole) return;
      whole = made;
      makers.push_back(i);
      pieces.values.push_back(maker.outputs[0]);
      pieces.rows.push_back(maker.slice);
    }
    if (makers.empty()) return;
    if (is_grid) return exchange_parts(makers, whole);
    const std::vector<Range> needs = needs_of(whole);
    if (needs.empty()) return;
    for (const Range rows : needs) pieces.taken.push_back(pieces_with(pieces.rows, rows));
    if (try_borders(makers, whole, pieces, needs)) return;
    const std::vector<Partition> before = tiles();
    replace_inputs(pieces.values, pieces);
    if (!measure_tiles()) restore(before);
  }

  // The tiles before give their rows in bands too, so that neighbours take no more than borders.
  bool try_borders(const std::vector<std::size_t>& makers, const std::string& whole,
                   const Pieces& tiles_taken, const std::vector<Range>& needs) {
    Pieces pieces;
    std::vector<std::vector<Value>> given;  // by maker
    for (std::size_t i = 0; i < makers.size(); ++i) {
      if (is_taken_elsewhere(tiles_taken.values[i].name)) return false;
      const std::size_t first = pieces.values.size();
      add_borders(whole, tiles_taken.values[i], tiles_taken.rows[i], needs, pieces);
      given.emplace_back(pieces.values.begin() + static_cast<std::ptrdiff_t>(first),
                         pieces.values.end());
    }
    for (const Range rows : needs) pieces.taken.push_back(pieces_with(pieces.rows, rows));
    const std::int64_t saved = tiles_taken.bytes_taken() - pieces.bytes_taken();
    const std::int64_t more = pieces.messages() - tiles_taken.messages();
    if (saved <= more * bytes_of_message_) return false;
    const std::vector<Partition> before = plan_.partitions;
    for (std::size_t i = 0; i < makers.size(); ++i) {
      plan_.partitions[makers[i]].outputs = std::move(given[i]);
    }
    replace_inputs(tiles_taken.values, pieces);
    const bool fit = std::all_of(makers.begin(), makers.end(), [&](std::size_t maker) {
      return measure(plan_.partitions[maker]);
    });
    if (fit && measure_tiles()) return true;
    plan_.partitions = before;
    return false;
  }

  // Each cell before gives each of these tiles what that needs of it, and nothing else.
  void exchange_parts(const std::vector<std::size_t>& makers, const std::string& whole) {
    const std::vector<cnn::Region> needs = regions_needed(whole);
    if (needs.empty()) return;
    const std::vector<Partition> before = plan_.partitions;
    std::int64_t saved = 0;
    std::int64_t more = 0;
    std::vector<std::vector<Value>> taken(size_);  // by tile, row by row
    for (const std::size_t index : makers) {
      Partition& maker = plan_.partitions[index];
      const Value made = maker.outputs[0];
      const Cell cell = cell_of(maker);
      if (is_taken_elsewhere(made.name)) return restore_all(before);
      std::vector<Value> given;
      for (std::size_t i = 0; i < size_; ++i) {
        saved += made.bytes();
        const auto part = part_of_cell(made, whole, cell, needs[i]);
        if (!part) continue;
        saved -= part->bytes();
        taken[i].push_back(*part);
        if (names_value(given, part->name)) continue;
        saved -= part->name == made.name ? 0 : part->bytes();
        ++more;
        given.push_back(*part);
      }
      --more;
      maker.outputs = std::move(given);
      // Else its place in the grid would not be told.
      if (maker.outputs.empty() || cell_of(maker) != cell) return restore_all(before);
    }
    if (saved <= more * bytes_of_message_) return restore_all(before);
    const std::string& first = before[makers.front()].outputs[0].name;
    for (std::size_t i = 0; i < size_; ++i) {
      auto& inputs = tile(i).inputs;
      const auto at = std::find_if(inputs.begin(), inputs.end(),
                                   [&](const Value& value) { return value.name == first; });
      const auto next = inputs.erase(at, at + std::ssize(makers));
      inputs.insert(next, taken[i].begin(), taken[i].end());
    }
    const bool fit = std::all_of(makers.begin(), makers.end(), [&](std::size_t maker) {
      return measure(plan_.partitions[maker]);
    });
    if (!fit || !measure_tiles()) restore_all(before);
  }

  // nullopt: it needs nothing of that cell.
  static std::optional<Value> part_of_cell(const Value& made, const std::string& whole,
                                           const Cell& cell, const cnn::Region& need) {
    const auto common = [](Range a, Range b) {
      return Range{std::max(a.begin, b.begin), std::min(a.end, b.end)};
    };
    const Band part{whole, common(cell.rows, need[0]), common(cell.columns, need.at(1))};
    if (part.rows.size() <= 0 || part.columns.size() <= 0) return std::nullopt;
    Value value = part_of(made, name_of(part), part.rows);
    value.shape[3] = part.columns.size();
    return value;
  }

  static bool names_value(const std::vector<Value>& values, const std::string& name) {
    return std::any_of(values.begin(), values.end(),
                       [&](const Value& value) { return value.name == name; });
  }
  void restore_all(const std::vector<Partition>& before) { plan_.partitions = before; }

  // A tile's rows, cut wherever a need begins or ends.
  static void add_borders(const std::string& whole, const Value& made, Range rows,
                          const std::vector<Range>& needs, Pieces& pieces) {
    std::set<std::int64_t> cuts{rows.end};
    for (const Range need : needs) {
      for (const std::int64_t cut : {need.begin, need.end}) {
        if (cut > rows.begin && cut < rows.end) cuts.insert(cut);
      }
    }
    std::int64_t begin = rows.begin;
    for (const std::int64_t end : cuts) {
      const Range band{begin, end};
      pieces.rows.push_back(band);
      pieces.values.push_back(band == rows ? made : part_of(made, name_of({whole, band}), band));
      begin = end;
    }
  }

  bool is_taken_elsewhere(const std::string& value) const {
    for (std::size_t i = 0; i < plan_.partitions.size(); ++i) {
      const bool inside = i >= group_ && i < group_ + size_;
      if (!inside && takes(plan_.partitions[i], value)) return true;
    }
    return false;
  }

  static std::string whole_of(const Value& slice) {
    return slice.name.substr(0, slice.name.rfind('#'));
  }

  void try_bands(const Value& map) {
    Partition* const maker = only_maker_for_group(map);
    if (maker == nullptr) return;
    const std::vector<Range> needs = needs_of(map.name);
    if (needs.empty()) return;
    const Pieces pieces = bands_for(map, needs);
    const auto tiles_count = static_cast<std::int64_t>(size_);
    const std::int64_t saved = tiles_count * map.bytes() - pieces.bytes_taken();
    const std::int64_t more = pieces.messages() - tiles_count - 1;
    if (pieces.values.size() < 2 || saved <= more * bytes_of_message_) return;
    const std::vector<Partition> before = tiles();
    const Partition maker_before = *maker;
    give_in_pieces(*maker, map, pieces);
    replace_inputs({map}, pieces);
    if (measure(*maker) && measure_tiles()) return;
    restore(before);
    *maker = maker_before;
  }

  static bool takes(const Partition& partition, const std::string& value) {
    return names_value(partition.inputs, value);
  }

  // Who makes a map that has rows, if it is whole and these tiles alone take it.
  Partition* only_maker_for_group(const Value& map) {
    if (map.shape.size() <= kTileAxis || map.shape[kTileAxis] < 2) return nullptr;
    if (bytes_of_row(map) * map.shape[kTileAxis] != map.bytes()) return nullptr;
    if (is_taken_elsewhere(map.name)) return nullptr;
    Partition* maker = nullptr;
    for (Partition& other : plan_.partitions) {
      if (names_value(other.outputs, map.name)) maker = &other;
    }
    return maker == nullptr || is_sibling(maker->kind) ? nullptr : maker;
  }

  static void give_in_pieces(Partition& maker, const Value& map, const Pieces& pieces) {
    const auto at = std::find_if(maker.outputs.begin(), maker.outputs.end(),
                                 [&](const Value& value) { return value.name == map.name; });
    const auto next = maker.outputs.erase(at);
    maker.outputs.insert(next, pieces.values.begin(), pieces.values.end());
  }

  // `whole` are neighbours among the inputs of each tile.
  void replace_inputs(const std::vector<Value>& whole, const Pieces& pieces) {
    for (std::size_t i = 0; i < size_; ++i) {
      auto& inputs = tile(i).inputs;
      const auto first = std::find_if(inputs.begin(), inputs.end(), [&](const Value& value) {
        return value.name == whole.front().name;
      });
      const auto next = inputs.erase(first, first + static_cast<std::ptrdiff_t>(whole.size()));
      const auto taken = pieces.taken[i];
      inputs.insert(next, pieces.values.begin() + taken.begin, pieces.values.begin() + taken.end);
    }
  }

  // What it costs now. False: too much, or it cannot be had.
  bool measure(Partition& partition) {
    const std::int64_t before = partition.memory_bytes();
    if (partition.kind == Kind::ingest) {
      // Its maps, and the one that is cut once more.
      partition.activation_bytes = 0;
      std::int64_t largest = 0;
      for (const Value& value : joined_bands(partition.outputs)) {
        partition.activation_bytes += value.bytes();
        largest = std::max(largest, value.bytes());
      }
      partition.activation_bytes += largest;
    } else if (const auto known = cache_.find(footprint_key(partition)); known != cache_.end()) {
      std::tie(partition.cost, partition.activation_bytes) = known->second;
    } else {
      partition.activation_bytes = cnn::kCountCeiling;  // whatever it needs
      const auto part = extract(graph_, plan_, partition);
      if (!part) return false;
      const Footprint now = whole_footprint(*part);
      partition.cost = now.cost;
      partition.activation_bytes = now.activation_bytes;
      cache_[footprint_key(partition)] = {now.cost, now.activation_bytes};
    }
    const Threshold& most = plan_.threshold;
    return most.unit != Threshold::Unit::bytes || most.value <= 0 ||
           partition.memory_bytes() <= std::max(most.value, before);
  }

  bool measure_tiles() {
    for (std::size_t i = 0; i < size_; ++i) {
      if (!measure(tile(i))) return false;
    }
    return true;
  }

  std::vector<Partition> tiles() {
    const auto first = plan_.partitions.begin() + static_cast<std::ptrdiff_t>(group_);
    return {first, first + static_cast<std::ptrdiff_t>(size_)};
  }
  void restore(const std::vector<Partition>& before) {
    std::copy(before.begin(), before.end(),
              plan_.partitions.begin() + static_cast<std::ptrdiff_t>(group_));
  }

  const cnn::Graph& graph_;
  Plan& plan_;
  const std::int64_t bytes_of_message_;
  FootprintCache& cache_;
  std::size_t group_ = 0;  // the first tile of the group that is looked at
  std::size_t size_ = 0;
};

}  // namespace

void add_bands(const cnn::Graph& graph, Plan& plan, std::int64_t bytes_of_message,
               FootprintCache* cache) {
  FootprintCache own;
  Banding(graph, plan, bytes_of_message, cache != nullptr ? *cache : own).run();
}

}  // namespace hyps::partition
