// A detector at another input size must equal the one that was built for that size.
#include "common/model/cnn/input_size.hpp"

#include <gmock/gmock.h>

#include "tests/unit/cnn/cases.hpp"

namespace hyps::cnn::testing {
namespace {

using ::testing::HasSubstr;
using Attributes = std::map<std::string, Attribute>;

// A small YOLO with the strides 2 and 4, attention, and grids in the styles of v5 and v8.
class Detector {
 public:
  Detector(std::int64_t height, std::int64_t width) : height_(height), width_(width) {
    graph.inputs = {{"image", DType::f32, {1, 3, height, width}}};
    const Attributes halves{{"strides", Ints{2, 2}}, {"pads", Ints{1, 1, 1, 1}}};
    const auto fine =
        add("Conv", {"image", constant(random_tensor(random_, {2, 3, 3, 3}))}, halves);
    const auto deep = add("Conv", {fine, constant(random_tensor(random_, {2, 2, 3, 3}))}, halves);
    const auto tokens = add("Reshape", {deep, list({1, 1, 2, height * width / 16})});
    const auto scores =
        add("MatMul", {add("Transpose", {tokens}, {{"perm", Ints{0, 1, 3, 2}}}), tokens});
    const auto coarse = add("Reshape", {add("MatMul", {tokens, add("Softmax", {scores})}),
                                        list({1, 2, height / 4, width / 4})});
    const auto large = add("Resize", {coarse, "", "", list({1, 2, height / 2, width / 2})});
    const auto placed =
        add("Add", {add("Add", {fine, large}),
                    constant(Tensor::floats({1, 2, height / 2, width / 2}, cells({2}, 1)))});
    const auto all = add("Concat",
                         {add("Reshape", {placed, list({1, 2, -1})}),
                          add("Reshape", {coarse, list({1, 2, height * width / 16})})},
                         {{"axis", std::int64_t{2}}});
    const std::int64_t anchors = height * width * 5 / 16;
    const auto centres =
        add("Sub", {constant(Tensor::floats({1, 2, anchors}, cells({2, 4}, 0.5F))), all});
    std::vector<float> strides(static_cast<std::size_t>(anchors), 4);
    std::fill_n(strides.begin(), height * width / 4, 2);
    end_with(add("Mul", {centres, constant(Tensor::floats({1, anchors}, strides))}));
  }

  std::string add(const std::string& op, std::vector<std::string> inputs,
                  Attributes attributes = {}) {
    std::string name = op + std::to_string(graph.nodes.size());
    graph.nodes.push_back({op, name, std::move(inputs), {name}, std::move(attributes)});
    return name;
  }
  std::string constant(Tensor tensor) {
    std::string name = "constant" + std::to_string(graph.weights.size());
    graph.weights[name] = std::move(tensor);
    return name;
  }
  std::string list(const Ints& values) {
    return constant(Tensor::integers({std::ssize(values)}, values));
  }
  void end_with(const std::string& value) {
    graph.outputs = {{value, DType::f32, {}}};
    const Status status = infer_shapes(graph);
    EXPECT_TRUE(status.ok()) << status.error().message;
  }

  Graph graph;

 private:
  // The columns of all cells, then their rows.
  [[nodiscard]] std::vector<float> cells(const Ints& strides, float offset) const {
    std::vector<float> values;
    for (const bool are_rows : {false, true}) {
      for (const std::int64_t stride : strides) {
        const std::int64_t columns = width_ / stride;
        for (std::int64_t i = 0; i < height_ / stride * columns; ++i) {
          const std::int64_t index = are_rows ? i / columns : i % columns;
          values.push_back(offset + static_cast<float>(index));
        }
      }
    }
    return values;
  }

  const std::int64_t height_;
  const std::int64_t width_;
  Random random_{1};
};

std::string refusal_of(const Graph& graph, std::int64_t height = 12, std::int64_t width = 24) {
  const auto resized = with_input_size(graph, height, width);
  return resized.ok() ? "it was accepted" : resized.error().message;
}

TEST(InputSize, EqualsTheModelThatWasBuiltForIt) {
  for (const Ints& sizes :
       {Ints{24, 24, 12, 24}, Ints{24, 24, 24, 8}, Ints{12, 24, 32, 20}, Ints{24, 24, 24, 24}}) {
    SCOPED_TRACE(to_string(sizes));
    const auto resized = with_input_size(Detector(sizes[0], sizes[1]).graph, sizes[2], sizes[3]);
    ASSERT_TRUE(resized.ok()) << resized.error().message;
    Random random(2);
    const std::vector image{random_tensor(random, {1, 3, sizes[2], sizes[3]})};
    const Tensor expected = run_reference(Detector(sizes[2], sizes[3]).graph, image).value().at(0);
    const Tensor actual = run_reference(*resized, image).value().at(0);
    EXPECT_EQ(actual.shape, expected.shape);
    EXPECT_EQ(actual.data, expected.data);
  }
}

TEST(InputSize, RefusesSizesThatDoNotFit) {
  const Graph graph = Detector(24, 24).graph;
  EXPECT_THAT(refusal_of(graph, 14, 24), HasSubstr("multiples of 4"));
  EXPECT_THAT(refusal_of(graph, 16, 36), HasSubstr("another number of pixels"));
  EXPECT_FALSE(with_input_size(graph, 1 << 30, 1 << 30).ok());
}

TEST(InputSize, RefusesConstantsThatItCannotExplain) {
  constexpr std::int64_t kAnchors = 24 * 24 * 5 / 16;
  const auto refusal_with = [](const std::string& op, const auto& operands) {
    Detector detector(24, 24);
    std::vector<std::string> inputs = operands(detector);
    inputs.insert(inputs.begin(), detector.graph.outputs[0].name);
    detector.end_with(detector.add(op, inputs));
    return refusal_of(detector.graph);
  };
  using Names = std::vector<std::string>;
  const auto embedding = [](Detector& d) {
    Random random(3);
    return Names{d.constant(random_tensor(random, {1, kAnchors}))};
  };
  const auto side = [](Detector& d) { return Names{d.constant(Tensor::floats({}, {24}))}; };
  const auto per_side = [](Detector& d) {
    return Names{d.constant(Tensor::floats({}, {1.0F / 24}))};
  };
  const auto areas = [](Detector& d) { return Names{d.list({1, 2, 2, kAnchors / 2})}; };
  const auto first_cells = [](Detector& d) {
    return Names{d.list({0}), d.list({36}), d.list({2})};
  };
  EXPECT_THAT(refusal_with("Add", embedding), HasSubstr("depends on the size"));
  EXPECT_THAT(refusal_with("Div", side), HasSubstr("depends on the size"));
  EXPECT_THAT(refusal_with("Mul", per_side), HasSubstr("depends on the size"));
  EXPECT_THAT(refusal_with("Reshape", areas), HasSubstr("depends on the size"));
  EXPECT_THAT(refusal_with("Slice", first_cells), HasSubstr("depends on the size"));
}

}  // namespace
}  // namespace hyps::cnn::testing
