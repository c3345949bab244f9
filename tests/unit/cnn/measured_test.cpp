// Operators whose output is as long as data says, and what follows from them.
#include "common/model/cnn/measured.hpp"

#include <gmock/gmock.h>

#include "cases.hpp"

namespace hyps::cnn::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Two that overlap by 3/5, one apart; two classes.
Case suppression(std::int64_t most, float overlap, float score) {
  return {"NonMaxSuppression",
          {},
          {Tensor::floats({1, 3, 4}, {0, 0, 4, 4, 1, 0, 5, 4, 9, 9, 8, 8}),
           Tensor::floats({1, 2, 3}, {0.5F, 0.75F, 0.25F, 0.5F, 0.5F, 0.5F}), ints({most}),
           Tensor::floats({1}, {overlap}), Tensor::floats({}, {score})},
          13,
          {0, 1}};
}

TEST(NonMaxSuppression, KeepsTheBestOfThoseThatOverlap) {
  const auto rows = [](const Case& test) { return integers_of(without_filling(run(test))); };
  EXPECT_THAT(rows(suppression(9, 0.5F, 0.25F)), ElementsAre(0, 0, 1, 0, 1, 0, 0, 1, 2));
  EXPECT_THAT(rows(suppression(1, 0.5F, 0.25F)), ElementsAre(0, 0, 1, 0, 1, 0));
  EXPECT_THAT(rows(suppression(9, 0.6F, 0.5F)), ElementsAre(0, 0, 1));
  EXPECT_THAT(rows(suppression(9, 0.5F, 1)), ElementsAre());
  EXPECT_EQ(run(suppression(2, 0.5F, 1)).shape, (Shape{4, 3})) << "as many as there may be";
}

TEST(NonMaxSuppression, RefusesWhatDoesNotFit) {
  Case test = suppression(9, 0.5F, 0.25F);
  test.variable.insert(2);
  EXPECT_THAT(error_of(test), HasSubstr("max_output_boxes_per_class ('x2') must be a constant"));
  test = suppression(9, 0.5F, 0.25F);
  test.inputs[0] = iota({1, 2, 4});
  EXPECT_THAT(error_of(test), HasSubstr("boxes has shape 1x2x4, expected 1x3x4"));
}

TEST(Filling, IsLeftOutAgainAlongAnyAxis) {
  const Tensor floats = iota({2, 3});
  for (const Shape& most : {Shape{5, 3}, Shape{2, 4}, Shape{2, 3}}) {
    const auto filled = filled_up(floats, {"y", DType::f32, most});
    ASSERT_TRUE(filled.ok());
    EXPECT_EQ(filled->shape, most);
    EXPECT_EQ(without_filling(*filled).shape, floats.shape);
    EXPECT_EQ(without_filling(*filled).data, floats.data);
  }
  const auto none = filled_up(Tensor::integers({0, 3}, {}), {"y", DType::i64, {2, 3}});
  ASSERT_TRUE(none.ok());
  EXPECT_EQ(without_filling(*none).shape, (Shape{0, 3}));
  EXPECT_FALSE(filled_up(floats, {"y", DType::f32, {3, 4}}).ok());
  EXPECT_FALSE(filled_up(floats, {"y", DType::f32, {1, 3}}).ok());
}

// A graph of nodes on a map of 2x3 numbers.
Graph graph_on_numbers(std::vector<Node> nodes) {
  Graph graph;
  graph.inputs = {{"x", DType::f32, {2, 3}}};
  graph.outputs = {{"y", DType::f32, {}}};
  graph.nodes = std::move(nodes);
  return graph;
}

TEST(Measured, ShapesAreThoseOfTheRun) {
  Graph graph = graph_on_numbers({{"NonZero", "z", {"x"}, {"places"}, {}},
                                  {"Shape", "s", {"places"}, {"extents"}, {}},
                                  {"Relu", "r", {"x"}, {"unmeasured"}, {}},
                                  {"Mul", "m", {"extents", "extents"}, {"y"}, {}}});
  ASSERT_TRUE(fold_constants(graph).ok());
  ASSERT_TRUE(infer_shapes(graph).ok());
  ASSERT_TRUE(fold_constants(graph).ok());
  const auto outputs = run_reference(graph, {Tensor::floats({2, 3}, {0, 1, 0, 0, 2, 3})});
  ASSERT_TRUE(outputs.ok()) << outputs.error().message;
  EXPECT_THAT(integers_of(outputs->at(0)), ElementsAre(4, 9));
}

TEST(Measured, NodesComeLast) {
  Graph graph = graph_on_numbers({{"NonZero", "z", {"x"}, {"places"}, {}},
                                  {"Transpose", "t", {"places"}, {"rows"}, {}},
                                  {"Relu", "r", {"x"}, {"positive"}, {}},
                                  {"GatherND", "g", {"positive", "rows"}, {"y"}, {}}});
  ASSERT_TRUE(infer_shapes(graph).ok());
  EXPECT_EQ(graph.nodes[0].name, "r");
  EXPECT_EQ(graph.nodes[1].name, "z");
  EXPECT_EQ(graph.outputs[0].shape, (Shape{6}));
  EXPECT_TRUE(graph.outputs[0].measured);
}

std::string refusal(std::vector<Node> nodes) {
  Graph graph = graph_on_numbers(std::move(nodes));
  const Status status = infer_shapes(graph);
  return status.ok() ? "" : status.error().message;
}

TEST(Measured, RefusesWhatCannotWork) {
  const Node places{"NonZero", "z", {"x"}, {"places"}, {}};
  const Node cast{"Cast", "c", {"places"}, {"numbers"}, {{"to", std::int64_t{1}}}};
  EXPECT_THAT(refusal({places, cast, {"Softmax", "s", {"numbers"}, {"y"}, {}}}),
              HasSubstr("Softmax 's': its output of shape 2x0 has no elements (when nothing"));
  EXPECT_THAT(refusal({places, {"Cast", "c", {"places"}, {"y"}, {{"to", std::int64_t{9}}}}}),
              HasSubstr("output 'y' has a data-dependent shape: it must not be bool"));
  EXPECT_THAT(refusal({places,
                       {"Transpose", "t", {"places"}, {"rows"}, {}},
                       {"MatMul", "m", {"numbers", "turned"}, {"y"}, {}}}),
              HasSubstr("its input 'numbers' is not produced by an earlier node"));
}

}  // namespace
}  // namespace hyps::cnn::testing
