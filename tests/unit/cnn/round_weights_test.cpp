// Weights rounded to halves, after normalisations went into their convolutions.
#include "common/model/cnn/round_weights.hpp"

#include <gmock/gmock.h>

#include "cases.hpp"
#include "common/base/half.hpp"

namespace hyps::cnn::testing {
namespace {

using ::testing::ElementsAre;

bool are_halves(const Tensor& tensor) {
  std::vector<std::byte> halves(tensor.f32().size() * kHalfBytes);
  return narrow(tensor.f32(), halves);
}

std::vector<std::string> operators_of(const Graph& graph) {
  std::vector<std::string> ops;
  for (const Node& node : graph.nodes) ops.push_back(node.op);
  return ops;
}

Tensor positive(Random& random, std::int64_t channels) {
  std::vector<float> values;
  for (std::int64_t i = 0; i < channels; ++i) values.push_back(random.uniform(0.5F, 2));
  return Tensor::floats({channels}, std::move(values));
}

class Rounding : public ::testing::Test {
 protected:
  Rounding() { graph_.inputs = {{"x", DType::f32, {1, 16, 6, 6}}}; }

  void conv(const std::string& x, const std::string& y, std::vector<std::string> constants) {
    constants.insert(constants.begin(), x);
    graph_.nodes.push_back({"Conv", "conv " + y, constants, {y}, {{"pads", Ints{1, 1, 1, 1}}}});
  }
  void norm(const std::string& x, const std::string& y) {
    std::vector<std::string> inputs{x};
    for (const char* what : {"scale", "shift", "mean", "variance"}) {
      inputs.push_back(y + " " + what);
      graph_.weights[inputs.back()] = positive(random_, 16);
    }
    graph_.nodes.push_back({"BatchNormalization", "norm " + y, inputs, {y}, {}});
  }
  void weights(const std::string& name) {
    graph_.weights[name] = random_tensor(random_, {16, 16, 3, 3});
  }
  void bias(const std::string& name) { graph_.weights[name] = random_tensor(random_, {16}); }
  // Rounds it; what it gives then, and what it gave.
  std::pair<Tensor, Tensor> round_and_run(const std::vector<std::string>& outputs) {
    for (const std::string& name : outputs) graph_.outputs.push_back({name, DType::f32, {}});
    EXPECT_TRUE(infer_shapes(graph_).ok());
    const Tensor x = random_tensor(random_, {1, 16, 6, 6});
    const Tensor exact = run_reference(graph_, {x}).value()[0];
    EXPECT_TRUE(round_weights(graph_).ok());
    Graph again = graph_;
    EXPECT_TRUE(infer_shapes(again).ok());
    EXPECT_EQ(again.values.size(), graph_.values.size());
    return {run_reference(graph_, {x}).value()[0], exact};
  }

  Random random_{7};
  Graph graph_;
};

TEST_F(Rounding, TakesNormalisationsInFirst) {
  weights("w");
  weights("v");
  bias("b");
  conv("x", "a", {"w", "b"});
  norm("a", "n");
  norm("n", "m");
  conv("m", "c", {"v"});
  norm("c", "y");
  const auto [now, before] = round_and_run({"y"});
  EXPECT_THAT(operators_of(graph_), ElementsAre("Conv", "Conv"));
  EXPECT_EQ(graph_.weights.size(), 4U) << "nothing is left of the normalisations";
  for (const Node& node : graph_.nodes) {
    EXPECT_TRUE(are_halves(graph_.weights.at(node.inputs.at(1))));
    EXPECT_FALSE(are_halves(graph_.weights.at(node.inputs.at(2)))) << "a bias stays";
  }
  float largest = 0;
  for (const float value : before.f32()) largest = std::max(largest, std::abs(value));
  for (std::size_t i = 0; i < now.f32().size(); ++i) {
    EXPECT_NEAR(now.f32()[i], before.f32()[i], largest * 1e-3F);
  }
  EXPECT_NE(now.data, before.data);
}

// Of weights that two convolutions share, of a map that somebody else reads, too.
TEST_F(Rounding, LeavesNormalisationsThatOthersWouldNotice) {
  weights("w");
  weights("v");
  conv("x", "a", {"w"});
  norm("a", "b");
  conv("b", "c", {"w"});
  conv("c", "d", {"v"});
  norm("d", "y");
  round_and_run({"y", "d"});
  EXPECT_THAT(operators_of(graph_),
              ElementsAre("Conv", "BatchNormalization", "Conv", "Conv", "BatchNormalization"));
  EXPECT_TRUE(are_halves(graph_.weights.at("w")));
}

TEST_F(Rounding, LeavesWhatHalvesCannotHold) {
  const std::vector<std::pair<std::string, float>> kinds{
      {"usual", 1}, {"large", 1e5F}, {"tiny", 1e-6F}};
  std::string x = "x";
  for (const auto& [name, factor] : kinds) {
    std::vector<float> values = values_of(random_tensor(random_, {16, 16, 3, 3}));
    for (float& value : values) value *= factor;
    graph_.weights[name] = Tensor::floats({16, 16, 3, 3}, values);
    conv(x, "of " + name, {name});
    x = "of " + name;
  }
  graph_.weights["small"] = random_tensor(random_, {16, 16, 1, 1});
  graph_.nodes.push_back({"Conv", "last", {x, "small"}, {"y"}, {}});
  const Graph before = graph_;
  round_and_run({"y"});
  EXPECT_TRUE(are_halves(graph_.weights.at("usual")));
  for (const char* name : {"large", "tiny", "small"}) {
    EXPECT_EQ(graph_.weights.at(name).data, before.weights.at(name).data) << name;
  }
}

}  // namespace
}  // namespace hyps::cnn::testing
