#include "services/worker/numerics.hpp"

#include "small_graph.hpp"

namespace hyps::worker {
namespace {

// The network with one more operator behind its scores.
cnn::Graph followed_by(const std::string& op) {
  cnn::Graph graph = testing::small_graph();
  graph.nodes.push_back({op, "last", {"scores"}, {"out"}, {}});
  graph.outputs = {{"out", op == "ArgMax" ? cnn::DType::i64 : cnn::DType::f32, {}}};
  EXPECT_TRUE(cnn::infer_shapes(graph).ok());
  return graph;
}

TEST(Numerics, OnlyContinuousNetworksInFp32AreComparableBetweenProcessors) {
  EXPECT_EQ(numerics_of(followed_by("Sigmoid"), ""), "");
  EXPECT_EQ(numerics_of(followed_by("Round"), ""), "discontinuous");
  EXPECT_EQ(numerics_of(followed_by("ArgMax"), ""), "discontinuous");
  cnn::Graph half = followed_by("Sigmoid");
  half.precision = cnn::Precision::fp16;
  EXPECT_EQ(numerics_of(half, ""), "reduced precision");
  EXPECT_EQ(numerics_of(half, "int8"), "int8");
}

}  // namespace
}  // namespace hyps::worker
