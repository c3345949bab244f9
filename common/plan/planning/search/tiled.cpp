#include "common/plan/planning/search/tiled.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

using partition::Layer;
using partition::Plan;
using partition::SplitPoint;
using Groups = std::vector<partition::Request::Tiles>;

constexpr std::size_t kMostTiles = 12;  // borders that are computed twice grow with the number

// Where a group may begin or end for few bytes: of all layers that give maps of so many rows, the
// one after which least crosses.
std::vector<std::size_t> ends_of_groups(const cnn::Graph& graph, const std::vector<Layer>& layers) {
  std::map<std::int64_t, SplitPoint> least;  // by rows
  for (SplitPoint& point : partition::split_points(graph, layers, {})) {
    if (point.tensors.size() != 1 || point.tensors[0].shape.size() < 4) continue;
    const std::int64_t rows = point.tensors[0].shape[partition::kBandAxis];
    const auto [at, is_first] = least.emplace(rows, point);
    if (!is_first && point.bytes <= at->second.bytes) at->second = std::move(point);
  }
  std::vector<std::size_t> ends;
  ends.reserve(least.size());
  for (const auto& [rows, point] : least) ends.push_back(point.after_layer);
  std::sort(ends.begin(), ends.end());
  if (layers.empty()) return ends;
  // Nothing crosses after the last layer, but its tiles may be the answer.
  const std::size_t last = layers.size() - 1;
  const auto& nodes = layers[last].nodes;
  const auto& result = graph.nodes[static_cast<std::size_t>(nodes.end - 1)].outputs[0];
  const bool has_rows = graph.value(result).shape.size() == 4;
  if (has_rows && (ends.empty() || ends.back() != last)) ends.push_back(last);
  return ends;
}

// Whose tiles are tried: all devices', or all but the slow ones', who may hold up the others.
std::vector<std::vector<double>> crews_of(std::vector<double> speeds) {
  std::sort(speeds.begin(), speeds.end(), std::greater<>());
  std::vector<std::vector<double>> crews;
  for (std::size_t i = 2; i <= std::min(speeds.size(), kMostTiles); ++i) {
    if (i == speeds.size() || i == kMostTiles ||
        speeds[i] < speeds[i - 1] * tuning::kSimilarSpeeds) {
      crews.emplace_back(speeds.begin(), speeds.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }
  return crews;
}

std::size_t index_of(const std::vector<Layer>& layers, const std::string& name) {
  return static_cast<std::size_t>(std::ranges::find(layers, name, &Layer::name) - layers.begin());
}

// A worker keeps its band from one group to the next, so that only halos have to move.
void align_bands(Plan& plan) {
  std::vector<WorkerId> previous;
  auto& parts = plan.partitions;
  for (auto first = parts.begin(); first != parts.end(); ++first) {
    if (first->kind != partition::Kind::tile || first->slice_index != 0) continue;
    const std::span tiles(first, static_cast<std::size_t>(first->slice_count));
    std::vector<WorkerId> workers(tiles.size());
    std::ranges::transform(tiles, workers.begin(), &partition::Partition::worker);
    if (!std::ranges::is_permutation(workers, previous)) previous = workers;
    for (std::size_t i = 0; i < tiles.size(); ++i) tiles[i].worker = previous[i];
  }
}

class Search {
 public:
  Search(const Order& order, const TileSearch& search)
      : order_(order), graph_(order.graph), devices_(order.devices), search_(search) {
    std::vector<double> all;
    std::vector<double> safe;
    for (const auto& [id, speed] : speeds_of(devices_)) {
      const auto device = std::find_if(devices_.begin(), devices_.end(),
                                       [&, name = id](const Device& d) { return d.id == name; });
      if (device->quarantined) continue;
      all.push_back(speed);
      if (device->safe_zone) safe.push_back(speed);
    }
    all_ = crews_of(std::move(all));
    safe_ = crews_of(std::move(safe));
  }

  Plan run(Plan plain) {
    const auto layers = partition::layers_of(graph_);
    if (search_.groups == TileSearch::Groups::per_layer)
      return in_tiles(each_layer(layers), std::move(plain));
    const auto ends = ends_of_groups(graph_, layers);
    const double plain_s = seconds(plain);
    // What a group saves hardly hangs on the others: best[i] are those before the i-th end.
    std::vector<Choice> best(ends.size() + 1);
    Choice alone{-std::numeric_limits<double>::infinity(), {}};
    for (std::size_t end = 1; end < best.size(); ++end) {
      best[end] = best[end - 1];
      for (std::size_t begin = 0; begin < end; ++begin) {
        const std::size_t first = begin == 0 ? 0 : ends[begin - 1] + 1;
        for (const auto& crew : first == 0 ? safe_ : all_) {
          const auto group = group_of(layers[first], layers[ends[end - 1]], crew);
          const double saved_s = plain_s - seconds_with({group});
          if (saved_s > alone.saved_s) alone = {saved_s, {group}};
          if (best[begin].saved_s + saved_s <= best[end].saved_s) continue;
          best[end] = {best[begin].saved_s + saved_s, best[begin].groups};
          best[end].groups.push_back(group);
        }
      }
    }
    if (alone.groups.empty()) return plain;
    if (search_.groups == TileSearch::Groups::reusing) {
      return in_tiles(best_reusing(layers, ends, alone.groups.front()).groups, std::move(plain));
    }
    const Tried grid = best_grids(alone.groups);
    if (search_.groups == TileSearch::Groups::one) {
      const bool is_grid = grid.seconds < plain_s - alone.saved_s;
      return in_tiles(is_grid ? grid.groups : alone.groups, std::move(plain));
    }
    const Groups& several = best.back().groups;
    const double several_s =
        several.empty() ? std::numeric_limits<double>::infinity() : seconds_with(several);
    const double alone_s = plain_s - alone.saved_s;
    Tried chosen = several_s <= alone_s ? Tried{several_s, several} : Tried{alone_s, alone.groups};
    for (const Tried& grids : {grid, best_grids(chosen.groups)}) {
      if (grids.seconds < chosen.seconds) chosen = grids;
    }

    improve(layers, chosen);
    stagger(chosen);
    if (search_.groups == TileSearch::Groups::any && alone.saved_s > 0) {
      Tried reusing = best_reusing(layers, {}, alone.groups.front(), chosen.seconds);
      if (reusing.seconds < chosen.seconds) chosen = std::move(reusing);
    }
    if (!search_.is_required && chosen.seconds >= plain_s * tuning::kWorthTiling) return plain;
    return in_tiles(chosen.groups, std::move(plain));
  }

 private:
  struct Choice {
    double saved_s = 0;
    Groups groups;
  };

  struct Tried {
    double seconds = 0;
    Groups groups;
  };

  [[nodiscard]] Result<Plan> cut_with(const Groups& groups) const {
    if (graph_.adapts && std::ranges::any_of(groups, [](auto& group) { return group.columns > 1; }))
      return invalid("a graph that adapts has only tiles of whole rows");
    partition::Request request;
    request.tiles = groups;
    return cut(order_, std::move(request));
  }

  // A tile for each of the crew.
  [[nodiscard]] Groups::value_type group_of(const Layer& first, const Layer& last,
                                            const std::vector<double>& crew) const {
    return {first.name, last.name, static_cast<int>(crew.size()),
            search_.is_fixed ? std::vector<double>() : crew};
  }

  // The groups with cells for bands: those have fewer neighbours' pixels to compute or to take.
  [[nodiscard]] Tried best_grids(const Groups& bands) const {
    Tried best{std::numeric_limits<double>::infinity(), {}};
    int most = 0;
    for (const auto& group : bands) most = std::max(most, group.count);
    for (int columns = 2; !search_.is_fixed && columns * 2 <= most; ++columns) {
      Groups grids = bands;
      bool is_any = false;
      for (auto& group : grids) {
        if (group.count % columns != 0 || group.count == columns) continue;
        group.columns = columns;
        is_any = true;
      }
      if (!is_any) continue;
      const double seconds = seconds_with(grids);
      if (seconds < best.seconds) best = {seconds, std::move(grids)};
    }
    return best;
  }

  // The fastest of the paper's grids. If the group's output has too few rows, it ends earlier.
  [[nodiscard]] Tried best_reusing(const std::vector<Layer>& layers, std::vector<std::size_t> ends,
                                   Groups::value_type group, double rival_s = HUGE_VAL) const {
    Tried best{std::numeric_limits<double>::infinity(), {}};
    for (;;) {
      for (const int side : {3, 4, 5}) {
        const Groups grid{{group.first, group.last, side * side, {}, side, /*reuse=*/true}};
        if (const double seconds = seconds_with(grid); seconds < best.seconds)
          best = {seconds, grid};
        if (!best.groups.empty() && best.seconds > rival_s * tuning::kHopelessGrid) break;
      }
      std::erase_if(ends, [&](std::size_t end) { return end >= index_of(layers, group.last); });
      if (!best.groups.empty() || ends.empty()) return best;
      group.last = layers[ends.back()].name;
    }
  }

  // Those that can be had in tiles, for everybody.
  [[nodiscard]] Groups each_layer(const std::vector<Layer>& layers) const {
    Groups groups;
    for (const Layer& layer : layers) {
      const auto& crews = &layer == &layers.front() ? safe_ : all_;
      if (crews.empty()) continue;
      const auto group = group_of(layer, layer, crews.back());
      if (cut_with({group})) groups.push_back(group);
    }
    return groups;
  }

  [[nodiscard]] Plan in_tiles(const Groups& groups, Plan plain) const {
    auto tiled = cut_with(groups);
    if (!tiled) return plain;
    if (search_.is_fixed) fix_workers(*tiled);
    return std::move(tiled).value();
  }

  void fix_workers(Plan& plan) const {
    Plan banded = plan;
    refine(graph_, banded, devices_);
    const Placement placement = place(banded, devices_, {}, {});
    for (partition::Partition& part : plan.partitions) {
      const auto placed = placement.worker_of.find(part.name);
      if (placed != placement.worker_of.end()) part.worker = placed->second;
    }
    align_bands(plan);
  }

  // Between two groups tiles exchange borders, which then need not be computed twice. So groups are
  // cut in two, or end later, as long as that is faster.
  void improve(const std::vector<Layer>& layers, Tried& chosen) const {
    std::set<std::string> losses;  // What a change gains hardly depends on the other groups.
    for (bool is_faster = true; is_faster;) {
      is_faster = false;
      const double before_s = chosen.seconds;
      for (auto& [change, groups] : changed(layers, chosen.groups)) {
        if (losses.contains(change)) continue;
        const double seconds = seconds_with(groups);
        if (seconds >= before_s) losses.insert(change);
        if (seconds >= chosen.seconds || seconds >= before_s * tuning::kWorthRegrouping) continue;
        chosen = {seconds, std::move(groups)};
        is_faster = true;
      }
    }
  }

  // The results of the last tiles go to one device, which needs them all, and would wait for each
  // other on its line if they were there at the same time. So some get more rows and others fewer,
  // as long as that is faster.
  void stagger(Tried& chosen) const {
    for (bool is_faster = !search_.is_fixed; is_faster;) {
      is_faster = false;
      const Groups before = chosen.groups;
      for (std::size_t tile = 0; tile < before.back().speeds.size(); ++tile) {
        for (const double factor : {tuning::kRowFactor, 1 / tuning::kRowFactor}) {
          Groups groups = before;
          groups.back().speeds[tile] *= factor;
          const double seconds = seconds_with(groups);
          if (seconds >= chosen.seconds * tuning::kWorthResizing) continue;
          chosen = {seconds, std::move(groups)};
          is_faster = true;
        }
      }
    }
  }

  // Each change has a name, which is the same whatever the other groups are.
  static std::vector<std::pair<std::string, Groups>> changed(const std::vector<Layer>& layers,
                                                             const Groups& groups) {
    std::vector<std::pair<std::string, Groups>> all;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      const std::size_t last = index_of(layers, groups[i].last);
      for (std::size_t cut = index_of(layers, groups[i].first); cut < last; ++cut) {
        Groups& some = all.emplace_back("cut after " + layers[cut].name, groups).second;
        some.insert(some.begin() + static_cast<std::ptrdiff_t>(i), groups[i]);
        some[i].last = layers[cut].name;
        some[i + 1].first = layers[cut + 1].name;
      }
      const bool is_last = i + 1 == groups.size();
      const std::size_t next = is_last ? layers.size() : index_of(layers, groups[i + 1].first);
      for (std::size_t end = last + 1; end < next; ++end) {
        all.emplace_back(groups[i].first + ".." + layers[end].name, groups).second[i].last =
            layers[end].name;
      }
    }
    return all;
  }

  [[nodiscard]] double seconds_with(const Groups& groups) const {
    auto plan = cut_with(groups);
    return plan ? seconds(std::move(plan).value()) : std::numeric_limits<double>::infinity();
  }

  [[nodiscard]] double seconds(Plan plan) const {
    refine(graph_, plan, devices_, &footprints_);
    return predict_latency_s(plan, place(plan, devices_, {}, {}), devices_, Link());
  }

  const Order& order_;
  const cnn::Graph& graph_;
  const std::vector<Device>& devices_;
  const TileSearch search_;
  std::vector<std::vector<double>> all_;   // crews
  std::vector<std::vector<double>> safe_;  // for the picture, which only the safe zone may see
  mutable partition::FootprintCache footprints_;
};

}  // namespace

Plan with_tiles(const Order& order, Plan plain, const TileSearch& search) {
  return Search(order, search).run(std::move(plain));
}

}  // namespace hyps::planning
