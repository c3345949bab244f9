#include "common/model/onnx/attention.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::onnx {

namespace {

enum AttentionInput : std::size_t { kQuery, kKey, kValue, kMask, kPastKey, kPastValue };

std::string swap_heads_and_tokens(GraphBuilder& builder, const std::string& x) {
  return builder.add("Transpose", {x}, {{"perm", cnn::Shape{0, 2, 1, 3}}});
}

// Returns the input as [batch, heads, tokens, features], appended to its cache if it has one.
Result<std::string> split_heads(GraphBuilder& builder, const cnn::NodeContext& context,
                                AttentionInput input) {
  HYPS_CHECK(cnn::ops::check_rank(context, input, 3, 4));
  if (context.inputs[input].measured || context.inputs[input].bytes() == 0) {
    return context.unsupported("Q, K and V must have fixed shapes and must not be empty");
  }
  std::string x = context.node.inputs[input];
  if (context.shape(input).size() == 3) {
    const std::int64_t heads = context.integer(input == kQuery ? "q_num_heads" : "kv_num_heads", 0);
    if (heads < 1) return context.error("inputs of rank 3 need q_num_heads and kv_num_heads");
    x = swap_heads_and_tokens(builder, builder.reshape(x, {0, 0, heads, -1}));
  }
  const std::size_t past = input == kKey ? kPastKey : kPastValue;
  if (input != kQuery && context.has_input(past))
    x = builder.concat({context.node.inputs[past], x}, 2);
  HYPS_CHECK(builder.status());
  return x;
}

// Grouped-query attention: consecutive query heads share a key or value head.
std::string repeat_heads(GraphBuilder& builder, const std::string& x, std::int64_t heads) {
  const cnn::Shape shape = builder.value(x).shape;
  if (shape[1] == heads) return x;
  const std::string repeated = builder.add("Tile", {x, builder.list({1, 1, heads / shape[1], 1})});
  return builder.reshape(repeated, {shape[0], heads, shape[2], shape[3]});
}

std::string add_masks(GraphBuilder& builder, const cnn::NodeContext& context, std::string scores,
                      const cnn::Shape& matrix) {
  const std::string hidden = builder.scalar(-HUGE_VALF);
  if (context.has_input(kMask)) {
    std::string mask = context.node.inputs[kMask];
    if (context.inputs[kMask].type == cnn::DType::boolean) {
      mask = builder.add("Where", {mask, builder.scalar(0), hidden});
    }
    scores = builder.add("Add", {scores, mask});
  }
  if (context.integer("is_causal", 0) == 0) return scores;
  const std::int64_t cached = context.has_input(kPastKey) ? context.shape(kPastKey)[2] : 0;
  const std::string all = builder.add("Expand", {hidden, builder.list(matrix)});
  return builder.add("Add", {scores, builder.add("Trilu", {all, builder.list({cached + 1})})});
}

}  // namespace

Result<Names> lower_attention(GraphBuilder& builder, const cnn::Node& node) {
  using enum cnn::AttributeKind;
  const cnn::Form form{.inputs = {3, 6},
                       .attributes = {{"is_causal", integer},
                                      {"kv_num_heads", integer},
                                      {"q_num_heads", integer},
                                      {"qk_matmul_output_mode", integer},
                                      {"scale", real},
                                      {"softcap", real},
                                      {"softmax_precision", integer}},
                       .outputs = 4};
  HYPS_TRY(const auto context, builder.check(node, form));
  HYPS_TRY(const std::string q, split_heads(builder, context, kQuery));
  HYPS_TRY(const std::string k, split_heads(builder, context, kKey));
  HYPS_TRY(const std::string v, split_heads(builder, context, kValue));
  const cnn::Shape shape = builder.value(q).shape;
  const float scale = context.real("scale", 1 / std::sqrt(static_cast<float>(shape[3])));
  const std::string keys = builder.add("Transpose", {repeat_heads(builder, k, shape[1])},
                                       {{"perm", cnn::Shape{0, 1, 3, 2}}});
  const std::string scores =
      builder.add("MatMul", {builder.add("Mul", {q, builder.scalar(scale)}), keys});
  const std::string masked =
      add_masks(builder, context, scores, {shape[2], builder.value(k).shape[2]});
  std::string capped = masked;
  if (const float softcap = context.real("softcap", 0); softcap > 0) {
    const std::string cap = builder.scalar(softcap);
    capped = builder.add("Mul", {builder.add("Tanh", {builder.add("Div", {masked, cap})}), cap});
  }
  const Names stages{scores, masked, capped, builder.add("Softmax", {capped})};
  const auto stage = static_cast<std::size_t>(context.integer("qk_matmul_output_mode", 0));
  if (stage >= stages.size()) return context.error("qk_matmul_output_mode must be from 0 to 3");
  std::string y = builder.add("MatMul", {stages.back(), repeat_heads(builder, v, shape[1])});
  if (context.shape(kQuery).size() == 3)
    y = builder.reshape(swap_heads_and_tokens(builder, y), {0, 0, -1});
  return Names{y, k, v, stages[stage]};
}

}  // namespace hyps::onnx
