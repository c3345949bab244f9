#include "common/model/engine/joins.hpp"

#include <algorithm>
#include <set>
#include <span>

namespace hyps::engine {
namespace {

// What groups make. Weights and inputs of a run lie where they lie; outputs of the graph are given
// away as bytes of their own; a view is where its original is.
std::set<std::string> movable_values(const cnn::Graph& graph, const Program& program) {
  std::set<std::string> values;
  for (const auto& group : program) {
    const bool fixed = std::holds_alternative<cnn::ViewKernel>(group.head.kernel) ||
                       std::holds_alternative<cnn::ReferenceKernel>(group.head.kernel);
    if (!fixed && group.outputs().size() == 1) values.insert(group.outputs().front());
  }
  for (const auto& output : graph.outputs) values.erase(output.name);
  return values;
}

bool joins_channels(const cnn::Graph& graph, const Operation& op) {
  const auto* concat = std::get_if<cnn::ConcatKernel>(&op.kernel);
  if (concat == nullptr || concat->axis != 1) return false;
  const auto& whole = graph.value(op.outputs.front());
  return whole.type == cnn::DType::f32 && cnn::element_count(whole.shape) > 0 &&
         whole.shape[0] == 1;
}

std::int64_t channels_of(const cnn::Graph& graph, const std::string& value) {
  return graph.is_weight(value) ? graph.weights.at(value).shape[1] : graph.value(value).shape[1];
}

// The parts of each value that Split or Slice cut along the channels.
using ChannelParts = std::map<std::string, Join>;

// The first inputs, if they are all parts of one value in their order. That value can then be
// written into the concatenation, where its parts are views.
std::span<const std::string> reunited(const cnn::Graph& graph, const ChannelParts& parts,
                                      std::span<const std::string> inputs) {
  std::int64_t channels = 0;
  for (std::size_t i = 0; i < inputs.size() && parts.contains(inputs[i]); ++i) {
    const auto& [whole, begin, pixel] = parts.at(inputs[i]);
    if (whole != parts.at(inputs[0]).whole || begin != channels) break;
    channels += channels_of(graph, inputs[i]);
    if (channels == channels_of(graph, whole)) return inputs.first(i + 1);
  }
  return {};
}

// Maps that are flattened to [1,C,pixels] and then concatenated along the pixels.
void join_pixels(const cnn::Graph& graph, const Program& program,
                 const std::set<std::string>& movable, Joins& joins) {
  std::map<std::string, std::string> originals;
  for (const auto& [op, absorbed, scaling, post] : program) {
    if (std::holds_alternative<cnn::ViewKernel>(op.kernel) && movable.contains(op.inputs[0]) &&
        keeps_channels(graph.value(op.inputs[0]).shape, graph.value(op.outputs[0]).shape)) {
      originals[op.outputs[0]] = op.inputs[0];
    }
    if (!joins_pixels(graph, op) || !std::ranges::all_of(op.inputs, [&](const auto& input) {
          return originals.contains(input);
        }))
      continue;
    std::int64_t pixel = 0;
    for (const std::string& input : op.inputs) {
      joins.try_emplace(originals.at(input), Join{op.outputs[0], 0, pixel});
      pixel += graph.value(input).shape[2];
    }
  }
}

}  // namespace

bool keeps_channels(const cnn::Shape& from, const cnn::Shape& to) {
  return from.size() > 2 && to.size() > 2 && from[0] == to[0] && from[1] == to[1];
}

bool joins_pixels(const cnn::Graph& graph, const Operation& op) {
  const auto* concat = std::get_if<cnn::ConcatKernel>(&op.kernel);
  if (concat == nullptr || concat->axis != 2) return false;
  const cnn::Value& whole = graph.value(op.outputs.front());
  return whole.type == cnn::DType::f32 && whole.shape.size() == 3 && whole.shape[0] == 1 &&
         whole.shape[1] > 1;
}

ChannelParts channel_parts(const cnn::Graph& graph, const Operation& op) {
  const auto* kernel = std::get_if<cnn::StridedKernel>(&op.kernel);
  if (kernel == nullptr || graph.is_weight(op.inputs[0])) return {};
  const auto& shape = graph.value(op.inputs[0]).shape;
  ChannelParts parts;
  for (std::size_t i = 0; i < op.outputs.size(); ++i) {
    const auto& axes = kernel->outputs[i];
    bool is_part = axes.size() > 1 && graph.values.contains(op.outputs[i]);
    for (std::size_t axis = 0; is_part && axis < axes.size(); ++axis) {
      is_part = axes[axis].source == axis && axes[axis].step == 1 &&
                (axis == 1 || graph.value(op.outputs[i]).shape[axis] == shape[axis]);
    }
    if (is_part) parts[op.outputs[i]] = {op.inputs[0], axes[1].begin};
  }
  return parts;
}

Joins find_joins(const cnn::Graph& graph, const Program& program) {
  const auto movable = movable_values(graph, program);
  ChannelParts parts;
  for (const auto& group : program) parts.merge(channel_parts(graph, group.head));
  Joins joins;
  for (const auto& group : program) {
    if (!joins_channels(graph, group.head)) continue;
    const auto& inputs = group.head.inputs;
    std::int64_t begin = 0;
    for (std::span rest(inputs); !rest.empty();) {
      const auto run = reunited(graph, parts, rest);
      const auto& input = run.empty() ? rest[0] : parts.at(rest[0]).whole;
      const bool once = std::ranges::count(inputs, rest[0]) == 1;
      if (once && movable.contains(input)) joins[input] = {group.head.outputs.front(), begin};
      begin += channels_of(graph, input);
      rest = rest.subspan(std::max<std::size_t>(run.size(), 1));
    }
  }
  join_pixels(graph, program, movable, joins);
  return joins;
}

}  // namespace hyps::engine
