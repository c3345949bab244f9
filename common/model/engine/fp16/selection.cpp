#include "common/model/engine/fp16/selection.hpp"

#include <algorithm>

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/joins.hpp"

namespace hyps::engine {
namespace {

bool is_image_map(const cnn::Graph& graph, const std::string& name) {
  const auto value = graph.values.find(name);
  return value != graph.values.end() && value->second.type == cnn::DType::f32 &&
         value->second.shape.size() == 4 && cnn::element_count(value->second.shape) > 0;
}

// Whether the group can read and write fp16 maps, though it is no convolution.
bool passes_fp16(const cnn::Graph& graph, const Group& group) {
  const Operation& op = group.head;
  const auto is_map = [&](const std::string& name) { return is_image_map(graph, name); };
  if (!group.absorbed.empty() || op.inputs.empty() || !is_map(op.inputs[0]) ||
      !std::ranges::all_of(op.outputs, is_map))
    return false;
  if (std::holds_alternative<cnn::UnaryKernel>(op.kernel)) return true;
  if (const auto* resize = std::get_if<cnn::ResizeKernel>(&op.kernel)) return is_nearest(*resize);
  if (const auto* concat = std::get_if<cnn::ConcatKernel>(&op.kernel)) {
    return concat->axis == 1 && std::ranges::all_of(op.inputs, is_map);
  }
  if (!std::holds_alternative<cnn::BinaryKernel>(op.kernel)) {
    return channel_parts(graph, op).size() == op.outputs.size();
  }
  const cnn::Shape& shape = graph.value(op.outputs[0]).shape;
  const cnn::Shape per_channel{1, shape[1], 1, 1};
  return op.inputs.size() == 2 && std::ranges::all_of(op.inputs, [&](const std::string& input) {
           return is_map(input) &&
                  (graph.value(input).shape == shape || graph.value(input).shape == per_channel);
         });
}

// The maps on their way to an fp16 convolution.
std::set<std::string> wanted_maps(const cnn::Graph& graph, const Program& program) {
  std::set<std::string> wanted;
  const auto is_wanted = [&](const std::string& name) { return wanted.contains(name); };
  for (std::size_t i = program.size(); i-- > 0;) {
    const Group& group = program[i];
    if (is_fp16_convolution(graph, group)) {
      wanted.insert(group.head.inputs[0]);
      for (const PostOp& post : group.post) {
        if (post.kind == PostOp::Kind::add && is_wanted(group.outputs()[0]))
          wanted.insert(post.operand);
      }
    } else if (passes_fp16(graph, group) && std::ranges::any_of(group.outputs(), is_wanted)) {
      wanted.insert(group.head.inputs.begin(), group.head.inputs.end());
    }
  }
  return wanted;
}

}  // namespace

bool is_fp16_convolution(const cnn::Graph& graph, const Group& group) {
  constexpr std::int64_t kMaxDepthwiseTaps = 25;  // XNNPACK does not vectorise larger windows.
  // From these sizes on, Winograd in fp32 takes fewer cycles than a direct sum in fp16.
  constexpr std::int64_t kWinogradChannels = 128;
  constexpr std::int64_t kWinogradPixels = 500;
  const auto* conv = std::get_if<cnn::ConvKernel>(&group.head.kernel);
  const auto& inputs = group.head.inputs;
  const auto is_constant = [&](const std::string& name) {
    return name.empty() || graph.is_weight(name);
  };
  if (conv == nullptr || !is_image_map(graph, inputs[0]) ||
      !is_image_map(graph, group.outputs()[0]) ||
      !std::all_of(inputs.begin() + 1, inputs.end(), is_constant)) {
    return false;
  }
  const cnn::Shape& w = graph.weights.at(inputs[1]).shape;
  const cnn::Shape& y = graph.value(group.outputs()[0]).shape;
  const cnn::Shape ones{1, 1};
  const cnn::Window& window = conv->window;
  const bool is_wide_depthwise = conv->groups > 1 && w[1] == 1 && w[2] * w[3] > kMaxDepthwiseTaps;
  const bool prefers_winograd = conv->groups == 1 && window.kernel == cnn::Shape{3, 3} &&
                                window.strides == ones && window.dilations == ones &&
                                std::min(w[0], w[1]) >= kWinogradChannels &&
                                y[2] * y[3] >= kWinogradPixels;
  return y[2] * y[3] > 1 && !is_wide_depthwise && !prefers_winograd;
}

std::set<std::string> fp16_maps(const cnn::Graph& graph, const Program& program) {
  const std::set<std::string> wanted = wanted_maps(graph, program);
  std::set<std::string> maps;
  const auto is_wanted = [&](const std::string& name) { return wanted.contains(name); };
  const auto is_half = [&](const std::string& name) { return maps.contains(name); };
  for (const Group& group : program) {
    if (std::ranges::none_of(group.outputs(), is_wanted)) continue;
    if (is_fp16_convolution(graph, group) ||
        (passes_fp16(graph, group) && std::ranges::any_of(group.head.inputs, is_half))) {
      maps.insert(group.outputs().begin(), group.outputs().end());
    }
  }
  return maps;
}

}  // namespace hyps::engine
