// Tiles that are given the rows they need, and no others.
#include <gtest/gtest.h>

#include <algorithm>

#include "common/plan/partition/banding.hpp"
#include "graphs.hpp"

namespace hyps::partition::testing {
namespace {

std::vector<std::string> names(const std::vector<cnn::Value>& values) {
  std::vector<std::string> all;
  all.reserve(values.size());
  for (const cnn::Value& value : values) all.push_back(value.name);
  return all;
}

// A convolution, two that are tiled, and one more.
cnn::Graph chain() {
  GraphMaker maker(3);
  std::string x = maker.conv(maker.input("image", {1, 3, 24, 12}), 3, 4, 3, "a");
  x = maker.conv(maker.conv(x, 4, 8, 3, "b"), 8, 8, 3, "c");
  maker.conv(x, 8, 4, 3, "d");
  return maker.finish();
}

Plan tiled(const cnn::Graph& graph, const std::vector<Request::Tiles>& groups) {
  Request request;
  request.model_name = "m";
  request.tiles = groups;
  auto plan = make_plan(graph, request);
  EXPECT_TRUE(plan.ok()) << plan.error().message;
  return std::move(plan).value();
}

void expect_same_answer(const cnn::Graph& graph, const Plan& plan) {
  EXPECT_TRUE(check(plan).ok()) << check(plan).error().message;
  const Comparison result = run_plan(graph, plan, 1);
  EXPECT_EQ(result.error, "");
  EXPECT_TRUE(result.bit_identical);
}

TEST(Bands, each_tile_takes_the_rows_that_it_needs) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "c", 3}});
  add_bands(graph, plan, 0);
  // Rows 0-7, 8-15 and 16-23 of c need two more of a on each side.
  const std::vector<std::string> bands{"a#0-6", "a#6-10", "a#10-14", "a#14-18", "a#18-24"};
  EXPECT_EQ(names(plan.find(PartitionName("v01"))->outputs), bands);
  EXPECT_EQ(names(plan.find(PartitionName("t01.0"))->inputs),
            std::vector(bands.begin(), bands.begin() + 2));
  EXPECT_EQ(names(plan.find(PartitionName("t01.1"))->inputs),
            std::vector(bands.begin() + 1, bands.begin() + 4));
  EXPECT_EQ(names(plan.find(PartitionName("t01.2"))->inputs),
            std::vector(bands.begin() + 3, bands.end()));
  expect_same_answer(graph, plan);
}

TEST(Bands, a_picture_is_cut_by_ingest) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"a", "b", 2}});
  add_bands(graph, plan, 0);
  EXPECT_EQ(names(plan.partitions.front().outputs),
            (std::vector<std::string>{"image#0-10", "image#10-14", "image#14-24"}));
  EXPECT_TRUE(gives_bands(plan.partitions.front()));
  expect_same_answer(graph, plan);
}

TEST(Bands, neighbours_take_no_more_than_the_border_of_each_others_tiles) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "b", 4}, {"c", "c", 4}});
  add_bands(graph, plan, 0);
  EXPECT_EQ(names(plan.find(PartitionName("t01.0"))->outputs),
            (std::vector<std::string>{"b#0-5", "b#5-6"}));
  EXPECT_EQ(names(plan.find(PartitionName("t01.1"))->outputs),
            (std::vector<std::string>{"b#6-7", "b#7-11", "b#11-12"}));
  EXPECT_EQ(names(plan.find(PartitionName("t02.0"))->inputs),
            (std::vector<std::string>{"b#0-5", "b#5-6", "b#6-7"}));
  EXPECT_EQ(names(plan.find(PartitionName("t02.2"))->inputs),
            (std::vector<std::string>{"b#11-12", "b#12-13", "b#13-17", "b#17-18", "b#18-19"}));
  expect_same_answer(graph, plan);
  const auto read = plan_from_json(to_json(plan));
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(to_json(*read), to_json(plan));
}

TEST(Bands, cells_take_no_more_than_the_border_of_each_others_either) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "b", 4, {}, 2}, {"c", "c", 4, {}, 2}});
  add_bands(graph, plan, 0);
  EXPECT_EQ(names(plan.find(PartitionName("t01.0"))->outputs),
            (std::vector<std::string>{"b#0-12x0-6", "b#0-12x5-6", "b#11-12x0-6", "b#11-12x5-6"}));
  EXPECT_EQ(names(plan.find(PartitionName("t02.0"))->inputs),
            (std::vector<std::string>{"b#0-12x0-6", "b#0-12x6-7", "b#12-13x0-6", "b#12-13x6-7"}));
  expect_same_answer(graph, plan);
  const auto read = plan_from_json(to_json(plan));
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(to_json(*read), to_json(plan));
  plan.partitions[2].outputs[1].name = "b#0-13x5-6";
  EXPECT_FALSE(check(plan).ok()) << "beyond its cell";
}

TEST(Bands, a_tile_gives_all_of_its_rows_in_order) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "b", 4}, {"c", "c", 4}});
  add_bands(graph, plan, 0);
  const auto refused = [&](auto change) {
    Plan other = plan;
    const auto tile = std::find_if(other.partitions.begin(), other.partitions.end(),
                                   [](const auto& p) { return p.name.text == "t01.1"; });
    change(tile->outputs);
    return !check(other).ok();
  };
  EXPECT_TRUE(refused([](auto& outputs) { outputs.pop_back(); }));
  EXPECT_TRUE(refused([](auto& outputs) { std::swap(outputs[0], outputs[1]); }));
  EXPECT_TRUE(refused([](auto& outputs) { outputs.clear(); }));
}

TEST(Bands, what_others_need_too_stays_whole) {
  GraphMaker maker(3);
  const std::string a = maker.conv(maker.input("image", {1, 3, 24, 12}), 3, 4, 3, "a");
  const std::string b = maker.conv(a, 4, 4, 3, "b");
  maker.add("Add", {maker.conv(b, 4, 4, 3, "c"), a}, {}, "sum");
  const cnn::Graph graph = maker.finish();
  Plan plan = tiled(graph, {{"b", "b", 2}});
  const std::string before = to_json(plan);
  add_bands(graph, plan, 0);
  EXPECT_EQ(to_json(plan), before);
}

TEST(Bands, small_maps_are_not_worth_the_messages) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "c", 3}});
  const std::string before = to_json(plan);
  add_bands(graph, plan);
  EXPECT_EQ(to_json(plan), before);
}

TEST(Bands, no_partition_outgrows_the_threshold) {
  const cnn::Graph graph = chain();
  Plan plan = tiled(graph, {{"b", "c", 3}});
  const auto& maker = *plan.find(PartitionName("v01"));
  plan.threshold = {Threshold::Unit::bytes, maker.memory_bytes()};
  const std::string before = to_json(plan);
  add_bands(graph, plan, 0);
  EXPECT_EQ(to_json(plan), before) << "there is no room for the map and its bands";
  plan.threshold.value += maker.outputs[0].bytes();
  add_bands(graph, plan, 0);
  EXPECT_TRUE(gives_bands(maker));
  EXPECT_LE(maker.memory_bytes(), plan.threshold.value);
}

TEST(Bands, a_name_is_one_only_if_the_shape_is) {
  const auto value = [](const std::string& name, const cnn::Shape& shape) {
    return cnn::Value{name, cnn::DType::f32, shape};
  };
  const auto band = band_of(value("a#b#12-40", {1, 3, 28, 5}));
  ASSERT_TRUE(band.has_value());
  EXPECT_EQ(band->whole, "a#b");
  EXPECT_EQ(band->rows, (cnn::Range{12, 40}));
  for (const char* name : {"a", "a#0.4", "a#12-", "a#-40", "a#40-12", "a-1#2", "a#1x-2", "a# 1-2",
                           "a#12-99999999999999999999"}) {
    EXPECT_FALSE(band_of(value(name, {1, 3, 28, 5}))) << name;
  }
  EXPECT_FALSE(band_of(value("a#12-40", {1, 3, 27, 5})));
  EXPECT_FALSE(band_of(value("a#12-40", {1, 28})));
}

TEST(Bands, values_are_joined_and_tensors_cut) {
  const auto value = [](const std::string& name, std::int64_t rows) {
    return cnn::Value{name, cnn::DType::f32, {1, 2, rows, 2}};
  };
  const std::vector<cnn::Value> values{value("x#0-1", 1), value("x#1-3", 2), value("y", 1),
                                       value("z#5-6", 1), value("z#6-7", 1)};
  const auto joined = joined_bands(values);
  EXPECT_EQ(names(joined), (std::vector<std::string>{"x", "y", "z"}));
  EXPECT_EQ(joined[0].shape, (cnn::Shape{1, 2, 3, 2}));
  std::vector<cnn::Tensor> tensors;
  for (const auto& map : joined) {
    std::vector<float> numbers(static_cast<std::size_t>(cnn::element_count(map.shape)));
    for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = static_cast<float>(i);
    tensors.push_back(cnn::Tensor::floats(map.shape, std::move(numbers)));
  }
  const auto cut = cut_into_bands(values, tensors);
  ASSERT_EQ(cut.size(), values.size());
  for (std::size_t i = 0; i < cut.size(); ++i) EXPECT_EQ(cut[i].shape, values[i].shape);
  const auto second = cut[1].f32();
  EXPECT_EQ(std::vector<float>(second.begin(), second.end()),
            (std::vector<float>{2, 3, 4, 5, 8, 9, 10, 11}));
  const auto last = cut[4].f32();
  EXPECT_EQ(std::vector<float>(last.begin(), last.end()), (std::vector<float>{2, 3, 6, 7}));
}

}  // namespace
}  // namespace hyps::partition::testing
