// Inputs and models that benchmarks run on.
#pragma once

#include <algorithm>
#include <string>

#include "common/base/random.hpp"
#include "common/model/cnn/graph.hpp"
#include "tests/bench/support/report.hpp"

namespace hyps::bench {

// The same values at each call.
inline cnn::Tensor random_input(const cnn::Shape& shape) {
  Random random(1);
  std::vector<float> values(static_cast<std::size_t>(cnn::element_count(shape)));
  for (float& value : values) value = random.uniform(-1, 1);
  return cnn::Tensor::floats(shape, std::move(values));
}

// The network up to this layer.
inline cnn::Graph beginning_of(cnn::Graph graph, const std::string& last) {
  const auto end = std::ranges::find(graph.nodes, last, &cnn::Node::name);
  if (end == graph.nodes.end()) fail("the network has no layer " + last);
  graph.outputs = {{end->outputs[0], cnn::DType::f32, {}}};
  graph.nodes.erase(end + 1, graph.nodes.end());
  std::erase_if(graph.weights, [&](const auto& weight) {
    return std::ranges::none_of(graph.nodes, [&](const cnn::Node& node) {
      return std::ranges::find(node.inputs, weight.first) != node.inputs.end();
    });
  });
  if (const auto inferred = cnn::infer_shapes(graph); !inferred.ok()) {
    fail(inferred.error().message);
  }
  return graph;
}

}  // namespace hyps::bench
