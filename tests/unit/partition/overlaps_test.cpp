// Tiles that reuse what their neighbours have computed.
#include "common/plan/partition/overlaps.hpp"

#include <gmock/gmock.h>

#include "common/model/zoo/zoo.hpp"
#include "common/plan/partition/banding.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "graphs.hpp"
#include "requests.hpp"

namespace hyps::partition::testing {
namespace {

using ::testing::HasSubstr;

// Six layers with kernels, strides and residual connections that the seed chooses.
cnn::Graph random_chain(std::uint64_t seed) {
  GraphMaker maker(seed);
  Random& random = maker.random();
  std::string x = maker.input("x", {1, 2, random.between(40, 60), random.between(40, 60)});
  int strides = 0;
  for (int i = 0; i < 6; ++i) {
    const auto kind = random.below(strides < 2 ? 5 : 3);
    strides += kind >= 3 ? 1 : 0;
    if (kind == 4) {
      x = maker.pool(x);
      continue;
    }
    const std::string y = maker.add(
        "Relu", {maker.conv(x, 2, 2, 1 + 2 * random.between(0, 2), "", kind == 3 ? 2 : 1)});
    x = kind == 2 ? maker.add("Add", {x, y}) : y;
  }
  return maker.finish();
}

Result<Plan> grid_of(const cnn::Graph& graph, int rows, int columns, const std::string& last = "") {
  const auto layers = layers_of(graph);
  Request request = bytes_request(0);
  request.tiles = {{layers.front().name,
                    last.empty() ? layers.back().name : last,
                    rows * columns,
                    {},
                    columns,
                    /*reuse=*/true}};
  return make_plan(graph, request);
}

std::int64_t flops_of(const Plan& plan) {
  std::int64_t flops = 0;
  for (const Partition* tile : of_kind(plan, Kind::tile)) flops += tile->cost.flops;
  return flops;
}

Overlaps& overlaps_of(Plan& plan, std::size_t tile) {
  std::optional<Overlaps>& overlaps = plan.partitions.at(1 + tile).overlaps;
  return overlaps ? *overlaps : overlaps.emplace();
}

TEST(Overlaps, GiveTheWholeModelsResultWhicheverTilesReuseThem) {
  int with_savings = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    const cnn::Graph graph = random_chain(seed);
    Random random(seed);
    const auto rows = static_cast<int>(random.between(2, 5));
    const auto columns = static_cast<int>(random.between(1, 5));
    auto plan = grid_of(graph, rows, columns);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    if (seed % 2 == 0) add_bands(graph, *plan, 0);
    if (seed % 3 == 0) let_report_join(*plan);
    if (seed % 5 == 0 && let_tiles_read(graph, *plan))
      add_picture(*plan, {kPictureTensor, cnn::DType::i64, {8}});
    save_memory(graph, *plan, 0);
    const auto stored = plan_from_json(to_json(*plan));
    ASSERT_TRUE(stored.ok()) << stored.error().message;
    with_savings += flops_of(as_tasks(*stored)) < flops_of(*stored) ? 1 : 0;
    for (const unsigned percent : {0U, 50U, 100U}) {
      const Comparison comparison = run_plan(graph, *stored, seed, percent);
      ASSERT_EQ(comparison.error, "") << percent;
      EXPECT_LE(comparison.largest_error, 1e-5) << percent;
    }
  }
  EXPECT_GT(with_savings, 50);
}

TEST(Overlaps, WorkInGroupsOfRandomNetworks) {
  int plans = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    const cnn::Graph graph = random_graph(seed);
    const auto layers = layers_of(graph);
    for (std::size_t first = 0; first + 1 < layers.size(); ++first) {
      const std::size_t last = std::min(first + 1 + seed % 3, layers.size() - 1);
      Request request = bytes_request(0);
      request.tiles = {{layers[first].name, layers[last].name, 9, {}, 3, /*reuse=*/false}};
      if (!make_plan(graph, request).ok()) continue;
      request.tiles[0].reuse = true;
      const auto plan = make_plan(graph, request);
      ASSERT_TRUE(plan.ok()) << plan.error().message;
      const Comparison comparison = run_plan(graph, *plan, seed);
      ASSERT_EQ(comparison.error, "");
      EXPECT_LE(comparison.largest_error, 1e-5);
      ++plans;
    }
  }
  EXPECT_GT(plans, 50);
}

TEST(Overlaps, TilesOfEvenRowsAndColumnsComeFirstAndCornersBeforeTheCentre) {
  const cnn::Graph graph = zoo::make("yolov2", 1).value();
  const Plan plan = grid_of(graph, 5, 5, "conv12").value();
  std::vector<int> order;
  for (const Partition& part : as_tasks(plan).partitions) {
    if (part.kind == Kind::tile) order.push_back(part.slice_index);
  }
  ASSERT_EQ(order.size(), 25U);
  EXPECT_THAT(std::vector(order.begin(), order.begin() + 4),
              ::testing::UnorderedElementsAre(0, 4, 20, 24));
  EXPECT_EQ(order[8], 12);
  EXPECT_THAT(std::vector(order.begin() + 21, order.end()),
              ::testing::UnorderedElementsAre(6, 8, 16, 18));
  EXPECT_LT(flops_of(as_tasks(plan)), flops_of(plan) * 6 / 10);
}

TEST(Overlaps, APlanWithWrongOnesIsRefused) {
  const Plan right = grid_of(random_chain(1), 3, 3).value();
  const auto problem = [&](const auto& change) {
    Plan plan = right;
    change(plan);
    const Status status = check(plan);
    return status.ok() ? "" : status.error().message;
  };
  EXPECT_EQ(problem([](Plan&) {}), "");
  EXPECT_THAT(problem([](Plan& p) { overlaps_of(p, 0).order = 99; }), HasSubstr("no earlier tile"));
  EXPECT_THAT(problem([](Plan& p) { overlaps_of(p, 0).gives.clear(); }),
              HasSubstr("no earlier tile"));
  EXPECT_THAT(problem([](Plan& p) { ++overlaps_of(p, 1).takes[0].shape[0]; }),
              HasSubstr("no earlier tile"));
  EXPECT_THAT(problem([](Plan& p) { overlaps_of(p, 0).gives[0].name = "x"; }),
              HasSubstr("unique name"));
  EXPECT_THAT(problem([](Plan& p) { p.partitions[0].overlaps.emplace(); }),
              HasSubstr("only a tile"));
}

}  // namespace
}  // namespace hyps::partition::testing
