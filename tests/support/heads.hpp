// What detectors that find their boxes themselves end in, node by node as exporters write it,
// behind a convolution that changes nothing: the model's input is what a network would predict.
#pragma once

#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::test {

using cnn::Attribute;
using cnn::Shape;

inline constexpr std::int64_t kBoxes = 8;    // that are predicted
inline constexpr std::int64_t kClasses = 3;  // after the four numbers of a box

struct Predicted {
  std::vector<float> corners;
  std::vector<float> scores;
};

// As the model's input; the boxes that are not given score 0.
inline cnn::Tensor predictions(const std::vector<Predicted>& boxes) {
  std::vector<float> values(static_cast<std::size_t>((4 + kClasses) * kBoxes), 0);
  for (std::size_t i = 0; i < boxes.size(); ++i) {
    std::vector<float> column = boxes[i].corners;
    column.insert(column.end(), boxes[i].scores.begin(), boxes[i].scores.end());
    for (std::size_t row = 0; row < column.size(); ++row) {
      values[row * static_cast<std::size_t>(kBoxes) + i] = column[row];
    }
  }
  return cnn::Tensor::floats({1, 4 + kClasses, 2, kBoxes / 2}, std::move(values));
}

class Head {
 public:
  // Every value is named after its node.
  using Name = std::string;

  Head() {
    const std::int64_t rows = 4 + kClasses;
    graph_.name = "head";
    graph_.inputs = {{"x", cnn::DType::f32, {1, rows, 2, kBoxes / 2}}};
    std::vector<float> identity(static_cast<std::size_t>(rows * rows), 0);
    for (std::size_t i = 0; i < identity.size(); i += static_cast<std::size_t>(rows) + 1) {
      identity[i] = 1;
    }
    const Name map = add("Conv", {"x", floats({rows, rows, 1, 1}, identity)});
    const Name columns = add("Reshape", {map, ints({1, rows, kBoxes})});
    const Name all = add("Transpose", {columns}, {{"perm", Shape{0, 2, 1}}});
    boxes = add("Slice", {all, ints({0}), ints({4}), ints({2})});
    scores = add("Slice", {all, ints({4}), ints({rows}), ints({2})});
  }

  Name floats(const Shape& shape, std::vector<float> values) {
    return weight(cnn::Tensor::floats(shape, std::move(values)));
  }
  Name ints(const Shape& values) {
    return weight(cnn::Tensor::integers({std::ssize(values)}, values));
  }
  Name number(std::int64_t value) { return weight(cnn::Tensor::integers({}, {value})); }

  Name add(const std::string& op, const std::vector<Name>& inputs,
           std::map<std::string, Attribute> attributes = {}) {
    const Name name = op + std::to_string(graph_.nodes.size());
    graph_.nodes.push_back({op, name, inputs, {name}, std::move(attributes)});
    return name;
  }
  Name along(const std::string& op, std::int64_t axis, const std::vector<Name>& inputs) {
    return add(op, inputs, {{"axis", axis}});
  }
  // Its values and their places.
  std::pair<Name, Name> top(const Name& x, std::int64_t count) {
    const Name values = add("TopK", {x, ints({count})});
    graph_.nodes.back().outputs.push_back(values + "_places");
    return {values, values + "_places"};
  }
  Name as_floats(const Name& x) { return add("Cast", {x}, {{"to", std::int64_t{1}}}); }

  // The last node gives the model's output.
  cnn::Graph finish(const Name& /*last*/) {
    graph_.nodes.back().outputs = {"output"};
    graph_.outputs = {{"output", cnn::DType::f32, {}}};
    return std::move(graph_);
  }

  Name boxes;   // 1 x boxes x 4
  Name scores;  // 1 x boxes x classes

 private:
  Name weight(cnn::Tensor tensor) {
    const Name name = "w" + std::to_string(graph_.weights.size());
    graph_.weights.emplace(name, std::move(tensor));
    return name;
  }

  cnn::Graph graph_;
};

// YOLOv10 and later: the best scores of all classes, no suppression. 1 x 4 x 6.
inline cnn::Graph yolov10() {
  constexpr std::int64_t kMost = 4;
  Head head;
  const auto best =
      head.add("ReduceMax", {head.scores}, {{"axes", Shape{-1}}, {"keepdims", std::int64_t{0}}});
  const auto places = head.add("Unsqueeze", {head.top(best, kMost).second, head.ints({-1})});
  const auto boxes = head.along("GatherElements", 1,
                                {head.boxes, head.add("Tile", {places, head.ints({1, 1, 4})})});
  const auto scores = head.along(
      "GatherElements", 1, {head.scores, head.add("Tile", {places, head.ints({1, 1, kClasses})})});
  const auto [score, place] = head.top(head.add("Flatten", {scores}), kMost);
  const auto classes = head.number(kClasses);
  const auto box = head.add("Unsqueeze", {head.add("Div", {place, classes}), head.ints({-1})});
  const auto rows = head.along("Concat", -1, {head.add("Mul", {box, head.number(0)}), box});
  const auto id = head.as_floats(head.add("Mod", {place, classes}));
  return head.finish(head.along(
      "Concat", -1,
      {head.add("GatherND", {boxes, rows}), head.add("Unsqueeze", {score, head.ints({-1})}),
       head.add("Unsqueeze", {id, head.ints({-1})})}));
}

// Ultralytics with nms=True: boxes above a score, suppression, filled up with zeros. 1 x 5 x 6.
inline cnn::Graph ultralytics_nms() {
  constexpr std::int64_t kMost = 5;
  Head head;
  const auto zero = head.number(0);
  const auto best =
      head.add("ReduceMax", {head.scores}, {{"axes", Shape{-1}}, {"keepdims", std::int64_t{0}}});
  const auto ids = head.as_floats(head.add(
      "ArgMax", {head.scores}, {{"axis", std::int64_t{-1}}, {"keepdims", std::int64_t{0}}}));
  const auto of_picture = [&](const Head::Name& x) { return head.along("Gather", 0, {x, zero}); };
  const auto all_scores = of_picture(best);
  const auto above = head.add("Greater", {all_scores, head.floats({}, {0.25F})});
  const auto places = head.add("Transpose", {head.add("NonZero", {above})});
  const auto masked = [&](const Head::Name& x) { return head.add("GatherND", {x, places}); };
  const auto boxes = masked(of_picture(head.boxes));
  const auto scores = masked(all_scores);
  const auto classes = masked(of_picture(ids));
  const auto column = head.ints({-1, 1});
  const auto rows_of = [&](const Head::Name& x) {
    return head.add("Unsqueeze",
                    {head.along("Gather", 0, {head.add("Shape", {x}), zero}), head.ints({0})});
  };
  const auto target = head.along("Concat", 0, {rows_of(boxes), head.ints({4})});
  const auto apart = head.add("Expand", {head.add("Reshape", {classes, column}), target});
  const auto small = head.add("Div", {boxes, head.floats({}, {32})});
  const auto selected =
      head.add("NonMaxSuppression",
               {head.add("Unsqueeze", {head.add("Add", {small, apart}), head.ints({0})}),
                head.add("Unsqueeze", {scores, head.ints({0, 1})}),
                head.ints({std::numeric_limits<std::int64_t>::max()}), head.floats({1}, {0.45F})});
  const auto kept =
      head.add("Squeeze", {head.along("Gather", 1, {selected, head.ints({2})}), head.ints({1})});
  const auto first = head.add("Slice", {kept, head.ints({0}), head.ints({kMost}), head.ints({0})});
  const auto taken = [&](const Head::Name& x) { return head.along("Gather", 0, {x, first}); };
  const auto found = head.along("Concat", -1,
                                {taken(boxes), head.add("Reshape", {taken(scores), column}),
                                 head.add("Reshape", {taken(classes), column})});
  const auto missing = head.add("Sub", {head.ints({kMost}), rows_of(found)});
  const auto pads = head.along("Concat", 0, {head.ints({0, 0}), missing, head.ints({0})});
  const auto padded = head.add("Pad", {found, pads, head.floats({}, {0})});
  const auto picture = head.add("Unsqueeze", {padded, head.ints({0})});
  const auto zeros = head.floats({1, kMost, 6}, std::vector<float>(6 * kMost, 0));
  return head.finish(head.add(
      "ScatterND", {zeros, head.add("Unsqueeze", {head.ints({0}), head.ints({1})}), picture}));
}

// YOLOv7 with --end2end: a row for each box that is found. N x 7.
inline cnn::Graph yolov7_end2end() {
  Head head;
  const auto best = head.add("ReduceMax", {head.scores}, {{"axes", Shape{2}}});
  const auto ids = head.along("ArgMax", 2, {head.scores});
  const auto apart = head.add("Mul", {head.as_floats(ids), head.floats({}, {640})});
  const auto selected =
      head.add("NonMaxSuppression",
               {head.add("Add", {head.boxes, apart}),
                head.add("Transpose", {best}, {{"perm", Shape{0, 2, 1}}}), head.ints({100}),
                head.floats({1}, {0.45F}), head.floats({1}, {0.25F})});
  const auto picture = head.along("Gather", 1, {selected, head.ints({0})});
  const auto rows =
      head.along("Concat", 1, {picture, head.along("Gather", 1, {selected, head.ints({2})})});
  const auto taken = [&](const Head::Name& x) { return head.add("GatherND", {x, rows}); };
  return head.finish(head.along(
      "Concat", 1,
      {head.as_floats(picture), taken(head.boxes), head.as_floats(taken(ids)), taken(best)}));
}

}  // namespace hyps::test
