// Running the partitions in sequence gives what the whole graph gives, whatever the plan.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "common/plan/partition/banding.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "graphs.hpp"
#include "tests/support/random_plans.hpp"

namespace hyps::partition::testing {
namespace {

// A threshold between "everything fits" and "hardly anything does", and cuts and slices by hand.
Request random_request(const std::vector<Layer>& layers, const cnn::Graph& graph, Random& random) {
  Request request;
  request.model_name = "random";
  if (random.below(2) == 0) {
    const bool bytes = random.below(2) == 0;
    const std::int64_t all = bytes ? peak_bytes(graph) + cnn::cost_of(graph).weight_bytes
                                   : cnn::cost_of(graph).parameters;
    request.threshold.unit = bytes ? Threshold::Unit::bytes : Threshold::Unit::parameters;
    request.threshold.value = std::max<std::int64_t>(1, all * random.between(15, 110) / 100);
  }
  if (random.below(2) == 0) {
    for (const auto& layer : layers) {
      if (layer.slice_axis >= 0 && random.below(3) == 0) {
        const auto most = std::min<std::int64_t>(7, layer.slice_extent);
        request.slices[layer.name] = static_cast<int>(random.between(2, most));
      }
    }
  }
  if (random.below(2) == 0) {
    for (const auto& layer : layers) {
      if (random.below(3) == 0) request.cut_after.push_back(layer.name);
    }
  }
  request.min_partitions = static_cast<int>(random.between(1, 5));
  if (random.below(2) == 0) test::add_random_tiles(graph, layers, random, request);
  return request;
}

void expect_consistent(const cnn::Graph& graph, const Plan& plan) {
  EXPECT_TRUE(check(plan).ok()) << check(plan).error().message;
  const auto again = plan_from_json(to_json(plan));
  ASSERT_TRUE(again.ok()) << again.error().message;
  EXPECT_EQ(to_json(*again), to_json(plan));
  for (const auto& part : plan.partitions) {
    if (!has_layers(part.kind)) continue;
    const auto sub = extract(graph, plan, part);
    ASSERT_TRUE(sub.ok()) << sub.error().message;
    const cnn::Cost cost = cnn::cost_of(*sub);
    EXPECT_EQ(cost.parameters, part.cost.parameters) << part.name.text;
    EXPECT_EQ(cost.weight_bytes, part.cost.weight_bytes) << part.name.text;
    if (part.kind == Kind::vertical) {
      EXPECT_EQ(cost.flops, part.cost.flops) << part.name.text;
      EXPECT_EQ(peak_bytes(*sub), part.activation_bytes) << part.name.text;
    } else {
      EXPECT_LE(peak_bytes(*sub), part.activation_bytes) << part.name.text;
    }
    if (plan.threshold.value > 0) {
      const bool bytes = plan.threshold.unit == Threshold::Unit::bytes;
      EXPECT_LE(bytes ? part.memory_bytes() : part.cost.parameters, plan.threshold.value);
    }
  }
}

std::int64_t bytes_of_tiles(const Plan& plan) {
  std::int64_t bytes = 0;
  for (const Partition* tile : of_kind(plan, Kind::tile)) bytes += tile->activation_bytes;
  return bytes;
}

TEST(Equality, random_plans_of_random_graphs_equal_the_whole_graph) {
  int plans = 0;
  int refused = 0;
  int identical = 0;
  int slices = 0;
  int tiles = 0;
  int bands = 0;
  int cells = 0;
  int readers = 0;
  int shortcuts = 0;
  int strips = 0;
  double largest = 0;
  std::map<std::size_t, int> inputs;   // plans by number of inputs
  std::map<std::size_t, int> outputs;  // and of outputs; 3 stands for more too
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    const cnn::Graph graph = random_graph(seed);
    const auto layers = layers_of(graph);
    const auto study = study_of(graph);
    Random random(seed + 1000);
    for (int i = 0; i < 4; ++i) {
      SCOPED_TRACE(fmt::format("seed {}, plan {}", seed, i));
      Request request = random_request(layers, graph, random);
      auto plan = make_plan(graph, request);
      request.study = study;
      const auto later = make_plan(graph, request);
      ASSERT_EQ(later.ok(), plan.ok());
      if (!plan.ok()) {
        EXPECT_EQ(plan.error().kind, ErrorKind::invalid);
        EXPECT_NE(plan.error().message.find("layer"), std::string::npos) << plan.error().message;
        ++refused;
        continue;
      }
      EXPECT_EQ(to_json(*later), to_json(*plan)) << "after others of the same graph";
      if (random.below(3) > 0) add_bands(graph, *plan, 0);
      if (random.below(2) == 0) {
        let_report_join(*plan);
        readers += let_tiles_read(graph, *plan) ? 1 : 0;
        if (has_shortcuts(*plan)) add_picture(*plan, {kPictureTensor, cnn::DType::f32, {8}});
        shortcuts += has_shortcuts(*plan) ? 1 : 0;
      }
      if (random.below(2) == 0) {
        const std::int64_t before = bytes_of_tiles(*plan);
        save_memory(graph, *plan, 0);
        strips += bytes_of_tiles(*plan) < before ? 1 : 0;
      }
      bands += static_cast<int>(
          std::count_if(plan->partitions.begin(), plan->partitions.end(), gives_bands));
      for (const Partition* tile : of_kind(*plan, Kind::tile)) {
        cells += cell_of(*tile).columns.size() > 0 ? 1 : 0;
      }
      expect_consistent(graph, *plan);
      const Comparison result = run_plan(graph, *plan, seed);
      ASSERT_EQ(result.error, "");
      ASSERT_LE(result.largest_error, 1e-5);
      largest = std::max(largest, result.largest_error);
      identical += result.bit_identical ? 1 : 0;
      slices += static_cast<int>(of_kind(*plan, Kind::horizontal).size());
      tiles += static_cast<int>(of_kind(*plan, Kind::tile).size());
      ++inputs[graph.inputs.size()];
      ++outputs[std::min<std::size_t>(3, graph.outputs.size())];
      ++plans;
    }
    if (::testing::Test::HasFailure()) break;
  }
  fmt::print(
      "{} plans ({} H-partitions, {} tiles): {} bit-identical, largest error {:.2g}; {} refused\n",
      plans, slices, tiles, identical, largest, refused);
  for (const std::size_t count : {1U, 2U, 3U}) {
    fmt::print("{} plans of {} inputs, {} of {} outputs\n", inputs[count], count, outputs[count],
               count);
    EXPECT_GT(inputs[count], 50);
    EXPECT_GT(outputs[count], 50);
  }
  EXPECT_EQ(identical, plans) << "cutting changes no sum, so no bit";
  EXPECT_GT(plans, 400);
  EXPECT_GT(slices, 300);
  EXPECT_GT(tiles, 300);
  EXPECT_GT(bands, 50) << "partitions that cut a map for the tiles after them";
  EXPECT_GT(cells, 50) << "tiles of grids";
  EXPECT_GT(strips, 5) << "plans whose tiles compute their first layers in strips";
  EXPECT_GT(readers, 5) << "plans whose tiles read the picture";
  EXPECT_GT(shortcuts, readers) << "and those whose report joins tiles";
}

// Two groups, one behind the other: grids of all kinds, or one of them bands.
TEST(Equality, cells_that_take_borders_of_cells_equal_the_whole_graph) {
  int exchanged = 0;
  int strips = 0;
  int plans = 0;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const cnn::Graph graph = random_graph(seed);
    const auto layers = layers_of(graph);
    Random random(seed);
    const auto some_tiles = [&](std::size_t first, std::size_t last) {
      Request::Tiles tiles{layers[first].name, layers[last].name, 0};
      tiles.columns = static_cast<int>(random.between(1, 3));
      tiles.count = tiles.columns * static_cast<int>(random.between(2, 3));
      const bool has_speeds = random.below(2) == 0;
      for (int i = 0; i < tiles.count && has_speeds; ++i) {
        tiles.speeds.push_back(random.uniform(1, 3));
      }
      return tiles;
    };
    for (std::size_t first = 0; first + 1 < layers.size(); ++first) {
      const std::size_t middle =
          first + random.below(std::min<std::size_t>(2, layers.size() - first - 1));
      const std::size_t last = std::min(layers.size() - 1, middle + 1 + random.below(2));
      Request request;
      request.model_name = "random";
      request.tiles = {some_tiles(first, middle), some_tiles(middle + 1, last)};
      auto plan = make_plan(graph, request);
      if (!plan.ok()) continue;
      add_bands(graph, *plan, 0);
      const auto tiles = of_kind(*plan, Kind::tile);
      const auto given = std::count_if(tiles.begin(), tiles.end(), [](const Partition* tile) {
        return cell_of(*tile).columns.size() > 0 && tile->outputs.size() > 1;
      });
      if (given == 0) continue;
      exchanged += static_cast<int>(given);
      ++plans;
      const std::int64_t before = bytes_of_tiles(*plan);
      save_memory(graph, *plan, 0);
      strips += bytes_of_tiles(*plan) < before ? 1 : 0;
      expect_consistent(graph, *plan);
      const Comparison result = run_plan(graph, *plan, seed);
      ASSERT_EQ(result.error, "");
      ASSERT_TRUE(result.bit_identical);
    }
  }
  fmt::print("{} cells of {} plans give their neighbours borders\n", exchanged, plans);
  EXPECT_GT(plans, 50);
  EXPECT_GT(strips, 20) << "that compute their first layers in strips";
}

// The sizes of a Resize at the end of a model name all channels; a slice has some of them.
TEST(Equality, slices_are_resized_by_sizes) {
  GraphMaker maker(5);
  const std::string conv = maker.conv(maker.input("image", {1, 3, 6, 6}), 3, 6, 3, "conv");
  maker.add("Resize", {conv, "", "", maker.integers({1, 6, 12, 12})}, {}, "resized");
  const cnn::Graph graph = maker.finish();
  Request request;
  request.model_name = "resized";
  request.slices["conv"] = 3;
  const auto plan = make_plan(graph, request);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  const auto slices = of_kind(*plan, Kind::horizontal);
  ASSERT_EQ(slices.size(), 3U);
  EXPECT_EQ(slices[0]->outputs[0].shape, (cnn::Shape{1, 2, 12, 12}));
  const Comparison result = run_plan(graph, *plan, 1);
  EXPECT_EQ(result.error, "");
  EXPECT_TRUE(result.bit_identical);
}

}  // namespace
}  // namespace hyps::partition::testing
