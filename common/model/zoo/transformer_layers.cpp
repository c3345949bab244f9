// The builder's layers for sequences of tokens, which have the shape [1,tokens,channels].
#include <cmath>
#include <numbers>

#include "common/model/zoo/builder.hpp"

namespace hyps::zoo {

Map Builder::tokens(const std::string& name, const Map& x) {
  return transpose(name, reshape(name + ".flat", x, {1, x.channels, -1}), {0, 2, 1});
}

Map Builder::linear(const std::string& name, const Map& x, std::int64_t neurons, bool has_bias) {
  const std::string matrix = name + ".weight";
  if (trained_ != nullptr) {
    graph_.weights.emplace(matrix, trained_->get_transposed(matrix, neurons, x.channels));
  } else {
    weight(matrix, {x.channels, neurons}, x.channels, Gain::linear);
  }
  const Map product = node({"MatMul", name, {x.name, matrix}, {}, {}}, neurons);
  return has_bias ? add(name + ".biased", product, parameter(name + ".bias", {neurons})) : product;
}

Map Builder::layer_norm(const std::string& name, const Map& x, float epsilon) {
  return apply(
      "LayerNormalization", name,
      {x, parameter(name + ".weight", {x.channels}), parameter(name + ".bias", {x.channels})},
      {{"axis", std::int64_t{-1}}, {"epsilon", epsilon}});
}

Map Builder::scale(const std::string& name, const Map& x, float factor) {
  return multiply(name, x, {constant(name + ".factor", factor)});
}

// Exporters write it in the same way, so the engine finds it and every release can run it.
Map Builder::gelu(const std::string& name, const Map& x) {
  Map y =
      apply("Div", name + ".scaled", {x, {constant("root_of_two", std::numbers::sqrt2_v<float>)}});
  y = add(name + ".shifted", apply("Erf", name + ".erf", {y}), {constant("one", 1)});
  return scale(name, multiply(name + ".doubled", x, y), 0.5F);
}

Map Builder::attention(const std::string& name, const Map& queries, const Map& keys,
                       const Map& values, std::int64_t heads) {
  const std::int64_t width = queries.channels / heads;
  const auto by_head = [&](const char* part, const Map& x, const std::vector<std::int64_t>& order) {
    return transpose(name + part, reshape(name + part + ".heads", x, {1, -1, heads, width}), order);
  };
  const Map scaled = scale(name + ".scaled", queries, 1 / std::sqrt(static_cast<float>(width)));
  const Map q = by_head(".q", scaled, {0, 2, 1, 3});
  const Map k = by_head(".k", keys, {0, 2, 3, 1});
  const Map v = by_head(".v", values, {0, 2, 1, 3});
  Map y = apply("MatMul", name + ".scores", {q, k});
  y = apply("Softmax", name + ".softmax", {y}, {{"axis", std::int64_t{-1}}});
  y = transpose(name + ".by_token", apply("MatMul", name + ".mixed", {y, v}), {0, 2, 1, 3});
  return reshape(name, y, {1, -1, queries.channels});
}

Map Builder::slice(const std::string& name, const Map& x, std::int64_t axis, std::int64_t begin,
                   std::int64_t end) {
  return apply("Slice", name,
               {x,
                {integers(name + ".begin", {begin})},
                {integers(name + ".end", {end})},
                {integers(name + ".axis", {axis})}});
}

}  // namespace hyps::zoo
