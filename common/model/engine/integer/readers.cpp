#include "common/model/engine/integer/readers.hpp"

namespace hyps::engine {
namespace {

template <typename Kernel>
std::optional<cnn::Quantiser> input_quantiser(const Operation* op) {
  const Kernel* kernel = op == nullptr ? nullptr : std::get_if<Kernel>(&op->kernel);
  return kernel == nullptr ? std::nullopt : std::optional(kernel->input);
}

}  // namespace

Readers::Readers(const cnn::Graph& graph, const Program& program) {
  for (const cnn::Value& output : graph.outputs) readers_[output.name].push_back(nullptr);
  for (const Group& group : program) {
    for (const std::string& input : group.head.inputs) {
      readers_[input].push_back(group.absorbed.empty() ? &group.head : nullptr);
    }
    for (const Operation& op : group.absorbed) {
      for (const std::string& input : op.inputs) readers_[input].push_back(nullptr);
    }
  }
}

const std::vector<const Operation*>& Readers::of(const std::string& value) const {
  static const std::vector<const Operation*> kNone;
  const auto found = readers_.find(value);
  return found == readers_.end() ? kNone : found->second;
}

std::optional<cnn::Quantiser> Readers::rounding(const std::string& value) const {
  std::optional<cnn::Quantiser> common;
  for (const Operation* op : of(value)) {
    auto own = input_quantiser<cnn::QuantiseKernel>(op);
    if (!own) own = input_quantiser<cnn::IntegerConvKernel>(op);
    if (!own || (common && common != own)) return std::nullopt;
    common = own;
  }
  return common;
}

std::optional<cnn::Quantiser> Readers::convolution_input(const std::string& value) const {
  for (const Operation* op : of(value)) {
    if (const auto quantiser = input_quantiser<cnn::IntegerConvKernel>(op)) return quantiser;
  }
  return std::nullopt;
}

}  // namespace hyps::engine
