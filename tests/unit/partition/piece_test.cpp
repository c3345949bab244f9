// What a tile or slice computes is its piece of the whole layer's map.
#include "common/plan/partition/piece.hpp"

#include <gtest/gtest.h>

#include "common/plan/partition/banding.hpp"
#include "common/plan/partition/bands.hpp"
#include "graphs.hpp"

namespace hyps::partition::testing {
namespace {

// A layer that is divided, and one behind it.
cnn::Graph two_layers() {
  GraphMaker maker(3);
  maker.conv(maker.conv(maker.input("image", {1, 3, 23, 17}), 3, 6, 3, "a"), 6, 4, 3, "b");
  return maker.finish();
}

// How many pieces there were.
int check_pieces(const cnn::Graph& graph, const Plan& plan) {
  cnn::Graph first = graph;
  first.outputs = {graph.value("a")};
  const auto image = random_inputs(graph, 1);
  const Blob whole = cnn::run_reference(first, image).value().at(0).data;
  int pieces = 0;
  for (const Partition& part : plan.partitions) {
    if (!is_sibling(part.kind) || part.layers != std::vector<std::string>{"a"}) continue;
    const std::vector<cnn::Value>& bands = plan.partitions.front().outputs;
    const auto given = cut_into_bands(bands, image);
    std::vector<cnn::Tensor> inputs;
    for (const cnn::Value& input : part.inputs) {
      const auto band = std::ranges::find(bands, input.name, &cnn::Value::name);
      inputs.push_back(given.at(static_cast<std::size_t>(band - bands.begin())));
    }
    const auto made = cnn::run_reference(extract(graph, plan, part).value(), inputs);
    EXPECT_TRUE(made.ok()) << made.error().message;
    for (std::size_t i = 0; i < part.outputs.size(); ++i) {
      const auto piece = piece_of(whole, part.outputs[i], part, plan);
      EXPECT_TRUE(piece == made->at(i).data) << part.outputs[i].name;
      EXPECT_EQ(piece_of(whole.slice(0, 400), part.outputs[i], part, plan), std::nullopt);
      ++pieces;
    }
  }
  return pieces;
}

TEST(Pieces, AreWhatPartitionsGive) {
  const cnn::Graph graph = two_layers();
  const auto plan_of = [&](std::map<std::string, int> slices, std::vector<Request::Tiles> tiles) {
    Request request;
    request.model_name = "m";
    request.slices = std::move(slices);
    request.tiles = std::move(tiles);
    return make_plan(graph, request).value();
  };
  EXPECT_EQ(check_pieces(graph, plan_of({{"a", 4}}, {})), 4);
  EXPECT_EQ(check_pieces(graph, plan_of({}, {{"a", "a", 3}})), 3);
  EXPECT_EQ(check_pieces(graph, plan_of({}, {{"a", "a", 6, {}, 3}})), 6);
  EXPECT_EQ(check_pieces(graph, plan_of({}, {{"a", "a", 4, {6, 3, 2, 1}, 2}})), 4);
  Plan banded = plan_of({}, {{"a", "a", 3}, {"b", "b", 3}});
  add_bands(graph, banded, 0);
  EXPECT_GT(check_pieces(graph, banded), 3) << "borders by themselves";
}

}  // namespace
}  // namespace hyps::partition::testing
