// Matrix products. One row by constant weights (a fully connected layer on one image) is limited by
// reading the weights, so they are read where they are; anything else goes through dnnl::matmul.
#include <algorithm>
#include <map>

#include "common/model/engine/direct/emitter.hpp"
#include "common/model/engine/executor/bias_row.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/onednn/attributes.hpp"
#include "common/model/engine/onednn/kernels.hpp"

namespace hyps::engine {
namespace {

std::span<const float> part(const std::vector<float>& values, const cnn::Range& range) {
  return std::span(values).subspan(static_cast<std::size_t>(range.begin),
                                   static_cast<std::size_t>(range.size()));
}

// [1, depth] times constant weights: each piece is some neurons.
class RowProduct {
 public:
  RowProduct(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel,
             std::vector<float> bias)
      : builder_(builder),
        group_(group),
        kernel_(kernel),
        weights_(builder.graph().weights.at(group.head.inputs[1])),
        bias_(std::move(bias)),
        depth_(weights_.shape[kernel.transpose_b ? 1 : 0]),
        columns_(weights_.shape[kernel.transpose_b ? 0 : 1]) {}

  bool run() {
    const auto ranges = split_weights(columns_, 16, depth_ * std::int64_t{sizeof(float)});
    for (const auto& range : ranges) {
      const auto form = describe(range.size());
      if (!form || is_scalar_form(form.impl_info_str())) return false;
    }
    const auto x = builder_.place_plain(group_.head.inputs[0]);
    const auto y = builder_.define(group_.outputs().front(), plain_desc({1, columns_}));
    std::vector<PieceDraft> pieces;
    pieces.reserve(ranges.size());
    for (const auto& range : ranges) pieces.push_back(piece(range, x, y));
    builder_.add(pieces);
    return true;
  }

 private:
  [[nodiscard]] dnnl::inner_product_forward::primitive_desc describe(std::int64_t columns) const {
    return form_of<dnnl::inner_product_forward>(
        builder_.engine(), attributes_with(group_.post), dnnl::prop_kind::forward_inference,
        plain_desc({1, depth_}), plain_desc({columns, depth_}),
        bias_.empty() ? Desc() : plain_desc({columns}), plain_desc({1, columns}));
  }

  PieceDraft piece(const cnn::Range& range, const Place& x, const Place& y) {
    const auto form = describe(range.size());
    const auto y_offset = static_cast<std::size_t>(range.begin) * sizeof(float);
    PieceDraft piece{dnnl::inner_product_forward(form), {}, form.scratchpad_desc(), true};
    piece.operands = {part_of(DNNL_ARG_SRC, x, 0, form.src_desc()),
                      {DNNL_ARG_WEIGHTS, pack_neurons(builder_, weights_, kernel_, range), 0,
                       form.weights_desc()},
                      part_of(DNNL_ARG_DST, y, y_offset, form.dst_desc())};
    if (!bias_.empty()) {
      const auto bias = builder_.constant(part(bias_, range));
      piece.operands.push_back({DNNL_ARG_BIAS, bias, 0, form.bias_desc()});
    }
    return piece;
  }

  Builder& builder_;
  const Group& group_;
  const cnn::MatMulKernel& kernel_;
  const cnn::Tensor& weights_;
  const std::vector<float> bias_;
  const std::int64_t depth_;
  const std::int64_t columns_;
};

// Any other product. Two-dimensional ones are divided by columns.
class Product {
 public:
  Product(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel,
          std::vector<float> bias)
      : builder_(builder),
        group_(group),
        kernel_(kernel),
        bias_(std::move(bias)),
        constant_(builder.graph().is_weight(group.head.inputs[1])),
        flattens_(builder.shape(group.head.inputs[1]).size() == 2 && !kernel.transpose_a),
        y_shape_(shape_of(group.head.outputs[0])),
        a_(operand(group.head.inputs[0], kernel.transpose_a)),
        b_(operand(group.head.inputs[1], kernel.transpose_b)) {}

  bool run() {
    if (kernel_.alpha != 1 && !constant_) return false;
    const bool flat = y_shape_.size() == 2;
    const auto columns = y_shape_.back();
    const cnn::Shape a_shape = dims_of(a_);
    const auto flops = 2.0 * static_cast<double>(cnn::element_count(y_shape_)) *
                       static_cast<double>(a_shape.at(a_shape.size() - 1));
    const auto ranges = flat ? split(columns, 16, flops) : std::vector<cnn::Range>{{0, columns}};
    std::vector<dnnl::matmul::primitive_desc> forms;
    for (const auto& range : ranges) {
      forms.push_back(describe(range));
      if (!forms.back()) return false;
      if (!group_.post.empty() && is_scalar_form(forms.back().impl_info_str())) return false;
    }
    const auto a = builder_.place_plain(group_.head.inputs[0]);
    const auto b = constant_ ? Place{} : builder_.place_plain(group_.head.inputs[1]);
    const auto y = builder_.define(group_.outputs().front(),
                                   plain_desc(builder_.shape(group_.outputs().front())));
    std::vector<PieceDraft> pieces;
    for (std::size_t i = 0; i < ranges.size(); ++i) {
      pieces.push_back(piece(ranges[i], forms[i], a, b, y));
    }
    builder_.add(pieces);
    return true;
  }

 private:
  // A batch of matrices that all meet the same right operand is one tall matrix.
  [[nodiscard]] cnn::Shape shape_of(const std::string& value) const {
    const auto& shape = builder_.shape(value);
    if (!flattens_ || shape.back() == 0) return shape;
    return {cnn::element_count(shape) / shape.back(), shape.back()};
  }

  // A plain matrix seen as op(matrix), with as many axes as the result.
  [[nodiscard]] Desc operand(const std::string& value, bool transposed) const {
    auto shape = shape_of(value);
    shape.insert(shape.begin(), y_shape_.size() - shape.size(), 1);
    const auto plain = plain_desc(shape);
    const auto last = static_cast<int>(shape.size()) - 1;
    if (!transposed) return plain;
    std::vector<int> order;
    for (int axis = 0; axis <= last; ++axis) order.push_back(axis);
    std::swap(order[static_cast<std::size_t>(last)], order[static_cast<std::size_t>(last) - 1]);
    return plain.permute_axes(order);
  }

  static Desc columns_of(const Desc& matrix, std::int64_t columns) {
    auto shape = dims_of(matrix);
    shape.back() = columns;
    return strided_desc(shape, layout_of(matrix).strides);
  }
  static std::size_t offset_of(const Desc& matrix, std::int64_t column) {
    return static_cast<std::size_t>(column * layout_of(matrix).strides.back()) * sizeof(float);
  }

  [[nodiscard]] dnnl::matmul::primitive_desc describe(const cnn::Range& range) const {
    const auto b = columns_of(b_, range.size());
    const auto y = columns_of(plain_desc(y_shape_), range.size());
    cnn::Shape bias_shape(y_shape_.size(), 1);
    bias_shape.back() = range.size();
    const auto b_form = constant_ ? any_desc(dims_of(b)) : b;
    const auto bias = bias_.empty() ? Desc() : plain_desc(bias_shape);
    return form_of<dnnl::matmul>(builder_.engine(), attributes_with(group_.post), a_, b_form, bias,
                                 y);
  }

  PieceDraft piece(const cnn::Range& range, const dnnl::matmul::primitive_desc& form,
                   const Place& a, const Place& b, const Place& y) {
    PieceDraft piece{dnnl::matmul(form), {}, form.scratchpad_desc(), false};
    const auto b_offset = offset_of(b_, range.begin);
    auto weights = part_of(DNNL_ARG_WEIGHTS, b, b_offset, form.weights_desc());
    if (constant_) {
      const auto& source = builder_.graph().weights.at(group_.head.inputs[1]);
      weights.buffer =
          builder_.packed(source, static_cast<std::int64_t>(b_offset / sizeof(float)),
                          columns_of(b_, range.size()), form.weights_desc(), kernel_.alpha);
      weights.offset = 0;
    }
    const auto y_offset = static_cast<std::size_t>(range.begin) * sizeof(float);
    piece.operands = {part_of(DNNL_ARG_SRC, a, 0, form.src_desc()), weights,
                      part_of(DNNL_ARG_DST, y, y_offset, form.dst_desc())};
    if (!bias_.empty()) {
      const auto bias = builder_.constant(part(bias_, range));
      piece.operands.push_back({DNNL_ARG_BIAS, bias, 0, form.bias_desc()});
    }
    return piece;
  }

  Builder& builder_;
  const Group& group_;
  const cnn::MatMulKernel& kernel_;
  const std::vector<float> bias_;
  const bool constant_;
  const bool flattens_;
  const cnn::Shape y_shape_;
  const Desc a_;
  const Desc b_;
};

}  // namespace

bool emit(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel) {
  const auto& y = builder.shape(group.head.outputs[0]);
  auto row = bias_row(builder, group, kernel.beta, y.back());
  if (!row.possible) return false;
  const auto& weights = group.head.inputs[1];
  const bool one_row = y.size() == 2 && y[0] == 1 && builder.graph().is_weight(weights);
  if (one_row && RowProduct(builder, group, kernel, row.values).run()) return true;
  if (emit_direct(builder, group, kernel, row.values)) return true;
  return Product(builder, group, kernel, std::move(row.values)).run();
}

}  // namespace hyps::engine
