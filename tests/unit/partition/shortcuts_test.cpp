// Tiles that read the picture themselves, and a report that joins tiles.
#include "common/plan/partition/shortcuts.hpp"

#include <gtest/gtest.h>

#include "common/plan/partition/banding.hpp"
#include "graphs.hpp"

namespace hyps::partition::testing {
namespace {

const cnn::Value kPicture{kPictureTensor, cnn::DType::f32, {8}};

std::vector<std::string> names_in(const std::vector<cnn::Value>& values) {
  std::vector<std::string> all;
  all.reserve(values.size());
  for (const cnn::Value& value : values) all.push_back(value.name);
  return all;
}

// Two convolutions in three tiles, and nothing else.
cnn::Graph all_tiled() {
  GraphMaker maker(3);
  maker.conv(maker.conv(maker.input("image", {1, 3, 24, 12}), 3, 4, 3, "a"), 4, 8, 3, "b");
  return maker.finish();
}

Plan in_tiles(const cnn::Graph& graph, const char* first, const char* last) {
  Request request;
  request.model_name = "m";
  request.tiles = {{first, last, 3}};
  auto plan = make_plan(graph, request);
  EXPECT_TRUE(plan.ok()) << plan.error().message;
  add_bands(graph, *plan, 0);
  return std::move(plan).value();
}

void expect_right(const cnn::Graph& graph, const Plan& plan) {
  EXPECT_TRUE(check(plan).ok()) << check(plan).error().message;
  const Comparison result = run_plan(graph, plan, 1);
  EXPECT_EQ(result.error, "");
  EXPECT_TRUE(result.bit_identical);
}

TEST(Shortcuts, tiles_read_the_rows_that_they_need) {
  const cnn::Graph graph = all_tiled();
  Plan plan = in_tiles(graph, "a", "b");
  ASSERT_TRUE(let_tiles_read(graph, plan));
  EXPECT_TRUE(plan.partitions.front().outputs.empty());
  EXPECT_FALSE(check(plan).ok()) << "ingest has nothing to do yet";
  add_picture(plan, kPicture);
  const Partition& middle = *plan.find(PartitionName("t01.1"));
  EXPECT_EQ(names_in(middle.inputs), std::vector<std::string>{kImageTensor});
  EXPECT_EQ(rows_read(graph, middle)->name, "image#6-18");
  EXPECT_TRUE(middle.safe_zone);
  EXPECT_TRUE(has_picture(middle)) << "workers of 0.1.0 are not asked";
  expect_right(graph, plan);
}

TEST(Shortcuts, a_grid_of_tiles_reads_the_picture_and_is_joined_by_report) {
  const cnn::Graph graph = all_tiled();
  Request request;
  request.model_name = "m";
  request.tiles = {{.first = "a", .last = "b", .count = 6, .columns = 2}};
  auto plan = make_plan(graph, request);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  expect_right(graph, *plan);  // joined by a partition of its own
  let_report_join(*plan);
  ASSERT_TRUE(let_tiles_read(graph, *plan));
  add_picture(*plan, kPicture);
  EXPECT_EQ(rows_read(graph, *plan->find(PartitionName("t01.3")))->name, "image#6-18x4-12");
  EXPECT_EQ(plan->partitions.back().inputs[3].name, graph.outputs[0].name + "#8-16x6-12");
  expect_right(graph, *plan);
  // One cell that is not where it belongs.
  std::swap(plan->partitions[2].outputs, plan->partitions[3].outputs);
  EXPECT_FALSE(check(*plan).ok());
}

TEST(Shortcuts, who_reads_the_picture_is_in_the_safe_zone) {
  const cnn::Graph graph = all_tiled();
  Plan plan = in_tiles(graph, "a", "b");
  ASSERT_TRUE(let_tiles_read(graph, plan));
  add_picture(plan, kPicture);
  for (Partition& part : plan.partitions) {
    if (part.kind == Kind::tile) part.safe_zone = false;
  }
  EXPECT_FALSE(check(plan).ok());
}

TEST(Shortcuts, a_picture_that_others_need_too_is_read_by_ingest) {
  GraphMaker maker(3);
  const std::string image = maker.input("image", {1, 3, 24, 12});
  const std::string a = maker.conv(image, 3, 4, 3, "a");
  const std::string b = maker.conv(maker.conv(a, 4, 8, 3, "b"), 8, 3, 3, "c");
  maker.add("Add", {b, image}, {}, "sum");
  const cnn::Graph graph = maker.finish();
  Plan plan = in_tiles(graph, "a", "b");
  const std::string before = to_json(plan);
  EXPECT_FALSE(let_tiles_read(graph, plan));
  EXPECT_EQ(to_json(plan), before);
}

TEST(Shortcuts, report_joins_the_tiles_of_an_answer) {
  const cnn::Graph graph = all_tiled();
  Plan plan = in_tiles(graph, "a", "b");
  ASSERT_EQ(plan.partitions.size(), 6U) << "ingest, three tiles, who joins them, report";
  const std::string output = graph.outputs[0].name;
  let_report_join(plan);
  ASSERT_EQ(plan.partitions.size(), 5U);
  EXPECT_EQ(names_in(plan.partitions.back().inputs),
            (std::vector<std::string>{output + "#0-8", output + "#8-16", output + "#16-24"}));
  EXPECT_TRUE(has_shortcuts(plan));
  expect_right(graph, plan);
}

TEST(Shortcuts, a_partition_that_computes_stays) {
  GraphMaker maker(3);
  const std::string a = maker.conv(maker.input("image", {1, 3, 24, 12}), 3, 4, 3, "a");
  maker.conv(maker.conv(a, 4, 8, 3, "b"), 8, 4, 3, "c");
  const cnn::Graph graph = maker.finish();
  Plan plan = in_tiles(graph, "a", "b");
  const std::string before = to_json(plan);
  let_report_join(plan);
  EXPECT_EQ(to_json(plan), before);
  EXPECT_FALSE(has_shortcuts(plan));
}

TEST(Shortcuts, bands_are_joined_as_they_were_cut) {
  cnn::Value map{"map", cnn::DType::f32, {1, 2, 5, 3}};
  std::vector<float> numbers(30);
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = static_cast<float>(i);
  const cnn::Tensor whole = cnn::Tensor::floats(map.shape, numbers);
  std::vector<cnn::Value> bands;
  for (const auto& [begin, end] : {std::pair{0, 2}, {2, 3}, {3, 5}}) {
    bands.push_back({name_of({"map", {begin, end}}), map.type, {1, 2, end - begin, 3}});
  }
  const auto joined = join_bands(bands, cut_into_bands(bands, {whole}));
  ASSERT_EQ(joined.size(), 1U);
  EXPECT_EQ(joined[0].shape, map.shape);
  EXPECT_EQ(joined[0].data, whole.data);
}

}  // namespace
}  // namespace hyps::partition::testing
