// A graph that adapts gives the results of the same network built for each image's shape.
#include <gmock/gmock.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "common/base/file.hpp"
#include "common/model/cnn/canvas.hpp"
#include "common/model/zoo/builder.hpp"
#include "common/plan/partition/banding.hpp"
#include "graphs.hpp"
#include "tests/support/random_plans.hpp"

namespace hyps::engine::test {
namespace {

constexpr std::int64_t kCanvasRows = 40;
constexpr std::int64_t kCanvasColumns = 72;
constexpr std::int64_t kStride = 8;
constexpr std::int64_t kMinSide = 5;

// Every kind of layer that DETR's backbones have, and an attention with positions.
cnn::Graph small_detector(std::int64_t rows, std::int64_t columns) {
  zoo::Builder b("detector", 1, columns, rows);
  zoo::Map x =
      b.conv_norm_relu("stem", b.input(), {.channels = 16, .kernel = 7, .stride = 2, .pad = 3});
  x = b.max_pool("pool", x, {.kernel = 3, .stride = 2, .pad = 1});
  x = b.add("sum", b.conv_norm_relu("same", x, {.channels = 16, .kernel = 3, .pad = 1}), x);
  const zoo::Map halved = b.conv("halved", x, {.channels = 16, .kernel = 3, .stride = 2, .pad = 1});
  const zoo::Map skipped = b.conv("skipped", x, {.channels = 16, .stride = 2});
  const Ints two{2, 2};
  const zoo::Map pooled =
      b.apply("AveragePool", "pooled", {x},
              {{"kernel_shape", two}, {"strides", two}, {"ceil_mode", std::int64_t{1}}});
  x = b.add("all", b.add("both", halved, skipped), pooled);
  x = b.conv("dilated", x, {.channels = 16, .kernel = 3, .pad = 2, .dilation = 2});
  x = b.apply("CumSum", "down",
              {b.conv("projected", x, zoo::Conv{.channels = 16}),
               b.tensor("axis", cnn::Tensor::integers({1}, {2}))});
  x = b.scale("small", b.tokens("tokens", x), 0.1F);
  const zoo::Map queries = b.linear("q", x, 16);
  const zoo::Map keys = b.linear("k", x, 16);
  x = b.add("mixed", b.attention("attention", queries, keys, b.linear("v", x, 16), 2), x);
  x = b.apply("ReduceMean", "mean", {b.linear("wide", x, 32)}, {{"axes", Ints{1}}});
  return b.finish_folded({x}).value();
}

cnn::Graph adapting_detector() {
  cnn::Graph graph = small_detector(kCanvasRows, kCanvasColumns);
  graph.adapts = true;
  return graph;
}

struct Photo {
  cnn::Tensor canvas;
  cnn::Tensor right;
};

Photo photo_of(std::int64_t rows, std::int64_t columns, bool is_transposed, Random& random) {
  const cnn::Tensor image = random_tensor(random, {1, 3, rows, columns});
  return {cnn::on_canvas(image, {1, 3, kCanvasRows, kCanvasColumns}, is_transposed),
          cnn::run_reference(small_detector(rows, columns), {image}).value()[0]};
}

Photo random_photo(Random& random) {
  const std::int64_t shorter = random.between(kMinSide, kCanvasRows);
  if (random.below(2) == 0)
    return photo_of(shorter, random.between(kMinSide, kCanvasColumns), false, random);
  return photo_of(random.between(kMinSide, kCanvasColumns - kStride), shorter, true, random);
}

TEST(Canvas, SaysWhichPartIsUsed) {
  Random random(1);
  const cnn::Tensor map = random_tensor(random, {1, 2, 4, 3});
  EXPECT_EQ(cnn::used_part(map), (cnn::UsedPart{{1, 2, 4, 3}, false}));
  EXPECT_EQ(cnn::used_part(cnn::on_canvas(map, {1, 2, 6, 3}, false)),
            (cnn::UsedPart{{1, 2, 4, 3}, false}));
  const cnn::Tensor transposed = cnn::on_canvas(map, {1, 2, 4, 5}, true);
  EXPECT_EQ(cnn::used_part(transposed), (cnn::UsedPart{{1, 2, 3, 4}, true}));
  EXPECT_EQ(cnn::used_part(cnn::crop(transposed, {{2, 4}, {0, 5}})),
            (cnn::UsedPart{{1, 2, 1, 4}, true}));
  EXPECT_TRUE(cnn::used_part(cnn::crop(transposed, {{3, 4}, {0, 5}})).is_empty());
}

TEST(Adaptive, TakesOneShapeAfterAnother) {
  for (const Kernels kernels : {Kernels::automatic, Kernels::xnnpack}) {
    const TemporaryFolder folder;
    const auto engine = make_onednn_engine(2, kernels);
    const auto in_memory = engine->compile(adapting_detector()).value();
    const auto streamed =
        engine->compile(adapting_detector(), {folder.path() / "packed", {}, {}}).value();
    streamed->keep_weights(0);
    Random random(2);
    for (int i = 0; i < 12; ++i) {
      const Photo photo =
          i % 6 == 5 ? photo_of(kCanvasRows, kCanvasColumns, false, random) : random_photo(random);
      const auto result = in_memory->run({photo.canvas}).value();
      EXPECT_LT(relative_error(result[0], photo.right), 1e-5) << i;
      EXPECT_TRUE(same_bits(streamed->run({photo.canvas}).value(), result)) << i;
    }
  }
}

TEST(Adaptive, NeverComputesWithWeightsThatChangedLater) {
  const TemporaryFolder folder;
  const auto engine = make_onednn_engine(1, Kernels::xnnpack);
  for (const bool has_file : {true, false}) {
    cnn::Graph graph = adapting_detector();
    cnn::Tensor& weight = graph.weights.at("wide.weight");
    const auto values =
        std::make_shared<std::vector<float>>(weight.f32().begin(), weight.f32().end());
    weight.data = Blob(values, std::as_bytes(std::span(*values)));
    const auto executable =
        engine->compile(graph, {has_file ? folder.path() / "packed" : "", {}, {}}).value();
    std::ranges::fill(*values, 9);
    Random random(3);
    const Photo photo = photo_of(kCanvasRows, kCanvasColumns - 1, false, random);
    const auto result = executable->run({photo.canvas});
    ASSERT_EQ(result.ok(), has_file);  // The packed file spares reading them again.
    if (has_file) {
      EXPECT_LT(relative_error((*result)[0], photo.right), 1e-5);
    } else {
      EXPECT_EQ(result.error().kind, ErrorKind::corrupt);
    }
  }
}

TEST(Adaptive, EveryPlanOfRowsAndSlicesGivesTheWholeResult) {
  const cnn::Graph graph = adapting_detector();
  const auto layers = partition::layers_of(graph);
  const auto engine = make_onednn_engine(1);
  Random random(4);
  int tiled = 0;
  for (int i = 0; i < 40; ++i) {
    partition::Request request = hyps::test::random_cuts(graph, layers, random);
    if (i % 4 == 0) request.slices.clear();
    if (i % 4 == 0)
      request.tiles = {{"stem", i % 8 == 0 ? "pool" : "same", 3}, {"dilated", "dilated", 2}};
    for (auto& tiles : request.tiles) {
      tiles.columns = 1;
      tiles.reuse = false;
    }
    auto plan = partition::make_plan(graph, request);
    if (!plan) continue;
    partition::add_bands(graph, *plan, 0);
    partition::save_memory(graph, *plan, 0);
    tiled += request.tiles.empty() ? 0 : 1;
    const Photo photo = random_photo(random);
    const auto result = hyps::test::run_in_partitions(graph, *plan, {photo.canvas}, *engine);
    ASSERT_TRUE(result.ok()) << i << ": " << result.error().message;
    EXPECT_LT(relative_error((*result)[0], photo.right), 1e-5) << i;
  }
  EXPECT_GE(tiled, 10);
}

TEST(Adaptive, AGridOfTilesIsRefused) {
  const cnn::Graph graph = adapting_detector();
  partition::Request request;
  request.model_name = "grid";
  request.tiles = {{.first = "stem", .last = "pool", .count = 4, .columns = 2}};
  const partition::Plan plan = partition::make_plan(graph, request).value();
  const auto tile = partition::extract(graph, plan, plan.partitions[1]);
  ASSERT_FALSE(tile.ok());
  EXPECT_THAT(tile.error().message, ::testing::HasSubstr("resize: letterbox"));
}

}  // namespace
}  // namespace hyps::engine::test
