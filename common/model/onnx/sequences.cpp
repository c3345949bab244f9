#include "common/model/onnx/sequences.hpp"

#include <fmt/format.h>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::onnx {

namespace {

constexpr std::size_t kMaxSequenceLength = 4096;
constexpr std::size_t kMaxSequenceEntries = 250'000;  // over all operations on sequences

cnn::Form sequence_form(const std::string& op) {
  using enum cnn::AttributeKind;
  if (op == "SequenceEmpty") return {.inputs = {0, 0}, .attributes = {{"dtype", integer}}};
  if (op == "SequenceConstruct") return {.inputs = {1, cnn::kAny}};
  if (op == "SequenceInsert") return {.inputs = {2, 3}};
  if (op == "SequenceErase") return {.inputs = {1, 2}};
  if (op == "SequenceAt") return {.inputs = {2, 2}};
  if (op == "SequenceLength") return {};
  if (op == "ConcatFromSequence") return {.attributes = {{"axis", integer}, {"new_axis", integer}}};
  return {.inputs = {1, 2}, .attributes = {{"axis", integer}, {"keepdims", integer}}};
}

Error too_many_entries(const cnn::NodeContext& context) {
  return context.unsupported(fmt::format(
      "sequences are limited to {} tensors each and {} in total; export the model without them",
      kMaxSequenceLength, kMaxSequenceEntries));
}

}  // namespace

Result<std::string> Sequences::store(const cnn::NodeContext& context, Names list) {
  entries_ += list.size();
  if (list.size() > kMaxSequenceLength || entries_ > kMaxSequenceEntries)
    return too_many_entries(context);
  // No tensor has a control character in its name.
  return lists_.emplace(fmt::format("\t{}", lists_.size()), std::move(list)).first->first;
}

Result<std::string> Sequences::split(const cnn::NodeContext& context) {
  if (context.inputs[0].measured) return context.unsupported("its input must have a fixed shape");
  HYPS_TRY(const std::size_t index, cnn::ops::axis_of(context, 0));
  HYPS_TRY(auto sizes, cnn::ops::listed_integers(context, "split", 1, {1}));
  if (!context.has_input(1) || context.shape(1).empty()) {
    const std::int64_t size = sizes[0];
    if (size < 1) return context.error("split must be positive");
    const std::int64_t extent = context.shape(0)[index];
    const auto count = static_cast<std::size_t>(extent / size);
    if (count > kMaxSequenceLength) return too_many_entries(context);
    sizes.assign(count, size);
    if (extent % size != 0) sizes.push_back(extent % size);
  }
  if (sizes.size() > kMaxSequenceLength) return too_many_entries(context);
  const auto axis = static_cast<std::int64_t>(index);
  cnn::Node node{
      "Split", context.node.name, {context.node.inputs[0]}, Names(sizes.size()), {{"axis", axis}}};
  if (context.opset < 13) {
    node.attributes["split"] = sizes;
  } else {
    node.inputs.push_back(builder_.list(sizes));
  }
  Names parts = builder_.add(std::move(node));
  if (!context.has_input(1) && context.integer("keepdims", 1) == 0) {
    for (std::string& part : parts) part = builder_.with_axis("Squeeze", part, axis);
  }
  return store(context, std::move(parts));
}

// SequenceAt, SequenceErase and SequenceInsert.
Result<std::string> Sequences::access(const cnn::NodeContext& context, Names list) {
  const bool inserts = context.node.op == "SequenceInsert";
  const std::int64_t size = std::ssize(list);
  const std::int64_t last = inserts ? size : size - 1;
  HYPS_TRY(const auto position,
           cnn::ops::listed_integers(context, "position", inserts ? 2 : 1, {last}));
  if (position.size() != 1 || position[0] < -size || position[0] > last) {
    return context.error(fmt::format("the position is outside a sequence of length {}", size));
  }
  const auto at = (position[0] < 0 ? list.end() : list.begin()) + position[0];
  if (context.node.op == "SequenceAt") return *at;
  if (inserts) {
    list.insert(at, context.node.inputs[1]);
  } else {
    list.erase(at);
  }
  return store(context, std::move(list));
}

Result<std::string> Sequences::lower(const cnn::Node& node) {
  HYPS_TRY(const auto context, builder_.check(node, sequence_form(node.op)));
  const bool splits = node.op == "SplitToSequence";
  const bool constructs = node.op == "SequenceEmpty" || node.op == "SequenceConstruct";
  for (std::size_t i = 0; i < node.inputs.size(); ++i) {
    const bool wants_sequence = i == 0 && !splits && !constructs;
    if (contains(node.inputs[i]) != wants_sequence || (constructs && !context.has_input(i))) {
      return context.error(
          fmt::format("input {} must be a {}", i, wants_sequence ? "sequence" : "tensor"));
    }
  }
  if (splits) return split(context);
  if (constructs) return store(context, node.inputs);
  Names list = lists_.at(node.inputs[0]);
  if (node.op == "SequenceLength") {
    return builder_.add_weight(node.outputs[0], cnn::Tensor::integers({}, {std::ssize(list)}));
  }
  if (node.op != "ConcatFromSequence") return access(context, std::move(list));
  HYPS_CHECK(store(context, list));  // The copy counts towards the limit.
  if (!node.attributes.contains("axis")) return context.error("attribute 'axis' is missing");
  const std::int64_t axis = context.integer("axis", 0);
  if (context.integer("new_axis", 0) != 0) {
    for (std::string& part : list) part = builder_.with_axis("Unsqueeze", part, axis);
  }
  return builder_.concat(std::move(list), axis);
}

}  // namespace hyps::onnx
