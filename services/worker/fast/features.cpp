#include "services/worker/fast/features.hpp"

#include <algorithm>
#include <cmath>
#include <set>

namespace hyps::worker {

std::vector<cnn::Value> last_convolutions(const cnn::Graph& graph) {
  std::vector<cnn::Value> results;
  std::set<std::string> before_convolution;
  for (auto node = graph.nodes.rbegin(); node != graph.nodes.rend(); ++node) {
    const bool is_followed = std::ranges::any_of(
        node->outputs, [&](const auto& name) { return before_convolution.contains(name); });
    const bool convolves = node->op == "Conv" && !graph.value(node->outputs[0]).measured;
    if (convolves && !is_followed) results.push_back(graph.value(node->outputs[0]));
    if (convolves || is_followed)
      before_convolution.insert(node->inputs.begin(), node->inputs.end());
  }
  return results;
}

Result<cnn::Graph> with_outputs(cnn::Graph graph, std::vector<cnn::Value> outputs) {
  graph.outputs = std::move(outputs);
  HYPS_CHECK(cnn::fold_constants(graph));
  return graph;
}

double feature_error(const std::vector<cnn::Tensor>& actual,
                     const std::vector<cnn::Tensor>& expected) {
  double error = 0;
  for (std::size_t tensor = 0; tensor < expected.size(); ++tensor) {
    const auto is = actual[tensor].f32();
    const auto should_be = expected[tensor].f32();
    double differences = 0;
    double squares = 1e-30;
    for (std::size_t i = 0; i < should_be.size(); ++i) {
      const double difference = double{is[i]} - should_be[i];
      differences += difference * difference;
      squares += double{should_be[i]} * should_be[i];
    }
    if (!std::isfinite(differences)) return INFINITY;
    error = std::max(error, std::sqrt(differences / squares));
  }
  return error;
}

}  // namespace hyps::worker
