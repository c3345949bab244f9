#include "common/model/cnn/measured.hpp"

#include <algorithm>
#include <cstring>
#include <set>

#include "common/model/cnn/limits.hpp"

namespace hyps::cnn {

namespace {

// An answer is not to be mostly filling.
constexpr std::int64_t kMostBytes = std::int64_t{16} << 20U;
// Of constants that follow from shapes: lists of extents, and of places.
constexpr std::int64_t kMostConstants = std::int64_t{64} << 20U;

bool is_constant(const Operator& op, const NodeContext& context) {
  if (op.measured_axis >= 0) return false;
  if (op.reads_shapes_only) return true;
  for (std::size_t i = 0; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && context.constants[i] == nullptr) return false;
  }
  return true;
}

std::size_t differing_axes(const Shape& a, const Shape& b) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < a.size(); ++i) count += a[i] == b[i] ? 0 : 1;
  return count;
}

// A float32 that no arithmetic gives: NaN with the number of an axis.
std::uint32_t filling_along(std::size_t axis) {
  return 0xFFE5E500U + static_cast<std::uint32_t>(axis);
}

// Elements behind one another along an axis: [outer, extent, inner].
std::size_t inner_bytes(const Tensor& tensor, std::size_t axis) {
  std::size_t bytes = size_of(tensor.type);
  for (std::size_t i = axis + 1; i < tensor.shape.size(); ++i) {
    bytes *= static_cast<std::size_t>(tensor.shape[i]);
  }
  return bytes;
}

// The tensor with another extent along the axis: cut, or filled up with the word.
Tensor resized(const Tensor& tensor, std::size_t axis, std::int64_t extent, std::uint32_t word) {
  const std::size_t inner = inner_bytes(tensor, axis);
  const std::size_t from = inner * static_cast<std::size_t>(tensor.shape[axis]);
  const std::size_t to = inner * static_cast<std::size_t>(extent);
  Tensor other{tensor.type, tensor.shape, {}};
  other.shape[axis] = extent;
  std::vector<std::uint32_t> words(
      static_cast<std::size_t>(element_count(other.shape)) * size_of(tensor.type) / sizeof word,
      word);
  auto* bytes = reinterpret_cast<std::byte*>(words.data());
  const std::size_t kept = std::min(from, to);
  for (std::size_t i = 0; kept > 0 && i * from < tensor.data.size(); ++i) {
    std::memcpy(bytes + i * to, tensor.data.data() + i * from, kept);
  }
  other.data = Blob::of(std::move(words));
  return other;
}

std::uint32_t word_at(const Tensor& tensor, std::size_t byte) {
  std::uint32_t word = 0;
  std::memcpy(&word, tensor.data.data() + byte, sizeof word);
  return word;
}

}  // namespace

std::size_t put_measured_last(Graph& graph) {
  std::set<std::string> measured;
  std::vector<Node> last;
  std::vector<Node> first;
  for (Node& node : graph.nodes) {
    const Operator* op = find_operator(node.op);
    const bool is_measured =
        (op != nullptr && op->measured_axis >= 0) ||
        std::any_of(node.inputs.begin(), node.inputs.end(),
                    [&](const std::string& name) { return measured.contains(name); });
    if (is_measured) measured.insert(node.outputs.begin(), node.outputs.end());
    measured.erase("");  // what is left out
    (is_measured ? last : first).push_back(std::move(node));
  }
  const std::size_t count = first.size();
  std::move(last.begin(), last.end(), std::back_inserter(first));
  graph.nodes = std::move(first);
  return count;
}

Values MeasuredShapes::suppose(const Operator& op, NodeContext context, bool nothing,
                               Case& so_far) {
  context.may_be_empty = true;
  for (std::size_t i = 0; i < context.inputs.size(); ++i) {
    const std::string& name = context.node.inputs[i];
    if (const auto value = so_far.values.find(name); value != so_far.values.end()) {
      context.inputs[i] = value->second;
    }
    if (const auto constant = so_far.constants.find(name); constant != so_far.constants.end()) {
      context.constants[i] = &constant->second;
    }
  }
  HYPS_TRY(context.outputs, op.infer(context));
  if (nothing && op.measured_axis >= 0) {
    context.outputs[0].shape[static_cast<std::size_t>(op.measured_axis)] = 0;
  }
  const std::vector<std::string>& names = context.node.outputs;
  for (std::size_t i = 0; i < names.size(); ++i) {
    context.outputs.at(i).name = names[i];
    so_far.values[names[i]] = context.outputs[i];
  }
  if (!is_constant(op, context)) return context.outputs;
  for (const Value& output : context.outputs) {
    so_far.constant_bytes = capped_sum(so_far.constant_bytes, output.bytes());
  }
  if (so_far.constant_bytes > kMostConstants) return context.outputs;
  HYPS_TRY(std::vector<Tensor> results, op.reference(context, context.constants));
  for (std::size_t i = 0; i < names.size(); ++i) {
    so_far.constants[names[i]] = std::move(results.at(i));
  }
  return context.outputs;
}

Values MeasuredShapes::infer(const Operator& op, const NodeContext& context) {
  HYPS_TRY(std::vector<Value> outputs, suppose(op, context, false, most_));
  if (const auto none = suppose(op, context, true, nothing_); !none) {
    return Error{
        none.error().kind,
        none.error().message + " (when nothing is detected, which the model must also handle)"};
  }
  for (Value& output : outputs) output.measured = true;
  return outputs;
}

Status MeasuredShapes::check_output(const Value& output) const {
  const auto refused = [&](const std::string& why) {
    return Error{ErrorKind::unsupported,
                 "output '" + output.name + "' has a data-dependent shape: " + why};
  };
  const Shape& least = nothing_.values.at(output.name).shape;
  if (output.shape == least) return {};
  if (output.shape.size() != least.size() || differing_axes(output.shape, least) > 1) {
    return refused("only one axis may vary, but " + to_string(output.shape) + " has more");
  }
  if (size_of(output.type) < sizeof(std::uint32_t)) {
    return refused(std::string("it must not be ") + to_string(output.type) + "; cast it to int32");
  }
  if (output.bytes() <= kMostBytes) return {};
  return refused("up to " + to_string(output.shape) +
                 "; export the model with a smaller max_output_boxes_per_class");
}

Result<std::vector<Tensor>> run_measured(const NodeContext& context, const Operands& inputs) {
  NodeContext now{context.node, context.opset, {}, inputs, {}};
  now.may_be_empty = true;
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    const Tensor* input = inputs[i];
    now.inputs.push_back(
        input == nullptr ? Value{} : Value{context.node.inputs[i], input->type, input->shape});
  }
  const Operator& op = *find_operator(context.node.op);
  HYPS_TRY(now.outputs, op.infer(now));
  return op.reference(now, inputs);
}

Result<Tensor> filled_up(const Tensor& tensor, const Value& value) {
  if (tensor.shape == value.shape) return tensor;
  if (tensor.shape.size() == value.shape.size() && differing_axes(tensor.shape, value.shape) == 1) {
    std::size_t axis = 0;
    while (tensor.shape[axis] == value.shape[axis]) ++axis;
    const std::int64_t extent = value.shape[axis];
    if (tensor.shape[axis] < extent) return resized(tensor, axis, extent, filling_along(axis));
  }
  return Error{ErrorKind::unsupported, "output '" + value.name + "' is " + to_string(tensor.shape) +
                                           ", which does not fit into " + to_string(value.shape)};
}

Tensor without_filling(const Tensor& tensor) {
  if (tensor.data.empty() || size_of(tensor.type) < sizeof(std::uint32_t)) return tensor;
  const std::uint32_t last = word_at(tensor, tensor.data.size() - sizeof(std::uint32_t));
  for (std::size_t axis = 0; axis < tensor.shape.size(); ++axis) {
    if (last != filling_along(axis)) continue;
    const std::size_t inner = inner_bytes(tensor, axis);
    std::int64_t extent = tensor.shape[axis];
    while (extent > 0 && word_at(tensor, static_cast<std::size_t>(extent - 1) * inner) == last) {
      --extent;
    }
    return resized(tensor, axis, extent, 0);
  }
  return tensor;
}

}  // namespace hyps::cnn
