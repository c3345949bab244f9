#include "common/model/engine/integer/fused.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/integer/multiplier.hpp"
#include "common/model/engine/integer/product.hpp"
#include "common/model/engine/onednn/attributes.hpp"

namespace hyps::engine {
namespace {

using ElementType = dnnl::memory::data_type;
using Order = dnnl::memory::format_tag;

int unsigned_zero(const cnn::Quantiser& quantiser) {
  return quantiser.zero_point - cnn::Quantiser::kLowest;
}

// The primitives for bands of the result's rows.
class Bands {
 public:
  Bands(const Builder& builder, const Operation& op, std::optional<float> residual_factor)
      : engine_(builder.engine()),
        window_(std::get<cnn::IntegerConvKernel>(op.kernel).conv.window),
        x_(builder.shape(op.inputs[0])),
        y_(builder.shape(op.outputs[0])),
        weights_(builder.shape(op.inputs[1]), ElementType::s8, Order::any) {
    dnnl::post_ops ops;
    ops.append_binary(dnnl::algorithm::binary_mul, factors());
    if (residual_factor) ops.append_sum(*residual_factor);
    attributes_.set_post_ops(ops);
    attributes_.set_scratchpad_mode(dnnl::scratchpad_mode::user);
  }

  [[nodiscard]] Desc factors() const { return {{1, y_[1], 1, 1}, ElementType::f32, Order::nhwc}; }
  void use_weights(const Desc& layout) { weights_ = layout; }

  // It may reach into the padding.
  [[nodiscard]] cnn::Range reach_of(const cnn::Range& rows) const {
    const std::int64_t stride = window_.strides[0];
    return {rows.begin * stride - window_.pads_begin[0],
            (rows.end - 1) * stride - window_.pads_begin[0] + window_.kernel[0]};
  }

  [[nodiscard]] dnnl::convolution_forward::primitive_desc form_for(const cnn::Range& rows) const {
    const auto [begin, end] = reach_of(rows);
    const std::int64_t above = std::max<std::int64_t>(-begin, 0);
    const std::int64_t below = std::max<std::int64_t>(end - x_[2], 0);
    return form_of<dnnl::convolution_forward>(
        engine_, attributes_, dnnl::prop_kind::forward_inference,
        dnnl::algorithm::convolution_direct,
        Desc({1, x_[1], end - begin - above - below, x_[3]}, ElementType::u8, Order::nhwc),
        weights_, Desc({y_[1]}, ElementType::f32, Order::a),
        Desc({1, y_[1], rows.size(), y_[3]}, ElementType::u8, Order::nhwc), window_.strides,
        dnnl::memory::dims{above, window_.pads_begin[1]},
        dnnl::memory::dims{below, window_.pads_end[1]});
  }

 private:
  dnnl::engine engine_;
  cnn::Window window_;
  cnn::Shape x_;
  cnn::Shape y_;
  Desc weights_;
  dnnl::primitive_attr attributes_;
};

bool is_fast(const dnnl::convolution_forward::primitive_desc& form) {
  return form && !is_scalar_form(form.impl_info_str()) &&
         !std::string_view(form.impl_info_str()).contains("gemm");
}

BufferId pack(Builder& builder, const cnn::Tensor& weights, const Desc& layout) {
  qualify_by_layout(builder, layout);
  return builder.constant(layout.get_size(), [&](std::byte* to) {
    reorder_weights(builder.engine(), weights.values<std::int8_t>(),
                    Desc(weights.shape, ElementType::s8, Order::oihw), to, layout);
  });
}

// A level is (sum + bias) * factor, plus the scaled residual. The biases follow the factors, and
// include all zero points.
BufferId factors_and_biases(Builder& builder, const Operation& op,
                            const std::optional<FusedSum>& sum) {
  constexpr float kLeastFactor = 1e-20F;  // The offset is divided by it.
  const auto& kernel = std::get<cnn::IntegerConvKernel>(op.kernel);
  const auto& constants = builder.graph().weights;
  const auto outputs = static_cast<std::size_t>(builder.shape(op.outputs[0])[1]);
  const cnn::Quantiser& result = sum ? sum->result : kernel.output;
  double offset = unsigned_zero(result);
  if (sum) offset -= double{sum->residual.scale} / result.scale * unsigned_zero(sum->residual);
  if (sum) builder.qualify_constants("sum");
  return builder.constant(2 * outputs * sizeof(float), [&](std::byte* to) {
    const auto weights = constants.at(op.inputs[1]).values<std::int8_t>();
    const std::size_t depth = weights.size() / outputs;
    auto* factors = reinterpret_cast<float*>(to);
    for (std::size_t m = 0; m < outputs; ++m) {
      const auto filter = weights.subspan(m * depth, depth);
      const double bias =
          constants.at(op.inputs[2]).f32()[m] -
          unsigned_zero(kernel.input) * std::accumulate(filter.begin(), filter.end(), 0.0);
      const float factor =
          constants.at(op.inputs[3]).f32()[m] * (kernel.output.scale / result.scale);
      factors[m] = std::abs(factor) < kLeastFactor ? kLeastFactor : factor;
      factors[outputs + m] = static_cast<float>(bias + offset / factors[m]);
    }
  });
}

}  // namespace

bool suits_fused(Builder& builder, const Operation& op) {
  constexpr std::int64_t kMaxWeights = 4 << 20;  // Larger layers are divided, so that they stream.
  const auto& kernel = std::get<cnn::IntegerConvKernel>(op.kernel);
  const cnn::Window& window = kernel.conv.window;
  const cnn::Tensor& weights = builder.graph().weights.at(op.inputs[1]);
  const cnn::Shape& y = builder.shape(op.outputs[0]);
  if (y.size() != 4 || y[0] != 1 || kernel.conv.groups != 1 ||
      window.dilations != std::vector<std::int64_t>{1, 1} ||
      cnn::element_count(weights.shape) > kMaxWeights) {
    return false;
  }
  // With an odd number of channels, it pairs other weights than is_exact_in_onednn() checks.
  if (weights.shape[1] % 2 != 0) return false;
  // oneDNN pads with the level 0, and each band must read some of the map.
  const std::int64_t padding =
      std::max(std::ranges::max(window.pads_begin), std::ranges::max(window.pads_end));
  if (padding > 0 && (unsigned_zero(kernel.input) != 0 || padding >= window.kernel[0]))
    return false;
  return is_fast(Bands(builder, op, 1).form_for({0, y[2]})) && is_exact_in_onednn(builder, weights);
}

void add_fused(Builder& builder, const Operation& op, const Levels& x, const Levels& y,
               const std::optional<FusedSum>& sum) {
  const cnn::Tensor& weights = builder.graph().weights.at(op.inputs[1]);
  const cnn::Shape& shape = builder.shape(op.outputs[0]);
  Bands bands(builder, op,
              sum ? std::optional(sum->residual.scale / sum->result.scale) : std::nullopt);
  // The whole map decides the layout, so that packed weights do not depend on the threads.
  const Desc layout = bands.form_for({0, shape[2]}).weights_desc();
  bands.use_weights(layout);
  const BufferId packed = pack(builder, weights, layout);
  const BufferId scaling = factors_and_biases(builder, op, sum);
  const auto draft_for = [&](const cnn::Range& rows) -> std::optional<PieceDraft> {
    const auto form = bands.form_for(rows);
    if (!is_fast(form)) return std::nullopt;
    const auto at = [](const Levels& map, std::int64_t pixel) {
      return static_cast<std::size_t>(map.offset + pixel * map.stride);
    };
    const std::int64_t first = std::max<std::int64_t>(bands.reach_of(rows).begin, 0);
    return PieceDraft{
        dnnl::primitive(form),
        {{DNNL_ARG_SRC, x.buffer, at(x, first * builder.shape(op.inputs[0])[3]), form.src_desc()},
         {DNNL_ARG_WEIGHTS, packed, 0, layout},
         {DNNL_ARG_ATTR_MULTIPLE_POST_OP(0) | DNNL_ARG_SRC_1, scaling, 0, bands.factors()},
         {DNNL_ARG_BIAS, scaling, bands.factors().get_size(), form.bias_desc()},
         {DNNL_ARG_DST, y.buffer, at(y, rows.begin * shape[3]), form.dst_desc()}},
        form.scratchpad_desc()};
  };
  const double flops = 2 * static_cast<double>(cnn::element_count(weights.shape) * y.pixels);
  const std::int64_t count =
      std::min({std::int64_t{builder.lanes()}, shape[2], piece_count(flops / 4)});
  std::vector<PieceDraft> pieces;
  for (const cnn::Range& rows : ranges_of(shape[2], 1, count)) {
    if (auto draft = draft_for(rows)) pieces.push_back(std::move(*draft));
  }
  // A band may have no fast kernel for that layout.
  if (std::ssize(pieces) < count) pieces = {draft_for({0, shape[2]}).value()};
  builder.add(pieces);
}

}  // namespace hyps::engine
