#include "common/model/cnn/round_weights.hpp"

#include <cmath>
#include <set>
#include <utility>

#include "common/base/half.hpp"
#include "common/model/cnn/absorb_norms.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/cnn/weight_scales.hpp"

namespace hyps::cnn {

namespace {

// Of the sum of squares. Numbers within a half's range lose 2^-22 at most.
constexpr double kMostLost = 0x1p-20;

bool survives_rounding(const Tensor& exact) {
  double lost = 0;
  double all = 0;
  for (const float value : exact.f32()) {
    const double difference = static_cast<double>(value) - static_cast<double>(nearest_half(value));
    lost += difference * difference;
    all += static_cast<double>(value) * static_cast<double>(value);
  }
  return lost <= all * kMostLost;  // not so, too, where a number is infinite or none
}

bool multiplies(const Graph& graph, const Node& node) {
  const Kernel kernel = acting_operator(graph, node)->kernel(context_of(graph, node));
  return std::holds_alternative<ConvKernel>(kernel) ||
         std::holds_alternative<DeconvKernel>(kernel) ||
         std::holds_alternative<MatMulKernel>(kernel);
}

}  // namespace

std::set<std::string> names_of_factors(const Graph& graph) {
  std::set<std::string> factors;
  std::set<std::string> others;
  for (const Node& node : graph.nodes) {
    const std::size_t factor = multiplies(graph, node) ? 1 : node.inputs.size();
    for (std::size_t i = 0; i < node.inputs.size(); ++i) {
      if (graph.is_weight(node.inputs[i])) (i == factor ? factors : others).insert(node.inputs[i]);
    }
  }
  std::erase_if(factors, [&](const std::string& name) { return others.contains(name); });
  return factors;
}

Result<std::set<std::string>> prepare_rounding(Graph& graph) {
  absorb_norms(graph);
  HYPS_CHECK(fold_constants(graph));
  auto names = names_of_factors(graph);
  std::erase_if(names, [&](const std::string& name) {
    const Tensor& tensor = graph.weights.at(name);
    if (tensor.type == DType::i8 || find_scales(graph, name) != nullptr)
      return true;  // 8 bits are fewer.
    return tensor.data.size() < kMinHalvesBytes || !survives_rounding(tensor);
  });
  return names;
}

Status round_weights(Graph& graph) {
  HYPS_TRY(const auto names, prepare_rounding(graph));
  for (const std::string& name : names) {
    Tensor& tensor = graph.weights.at(name);
    std::vector<float> values(tensor.f32().begin(), tensor.f32().end());
    for (float& value : values) value = nearest_half(value);
    tensor = Tensor::floats(tensor.shape, std::move(values));
  }
  return {};
}

}  // namespace hyps::cnn
