// Convolutions of maps and, where a map is a row of pixels, products with constant matrices.
#include <algorithm>
#include <limits>

#include "common/base/half.hpp"
#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/narrow.hpp"
#include "common/model/engine/winograd/emitter.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"
#include "common/model/engine/xnnpack/depthwise.hpp"
#include "common/model/engine/xnnpack/dilated.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

// XNNPACK packs the weights into memory of its own. Those that stay are packed once; those that
// stream are packed anew for each run, and given back.
class ConvolutionStep : public Step {
 public:
  struct Constants {  // by number
    std::size_t weights = 0;
    std::size_t weights_bytes = 0;
    std::optional<std::size_t> bias;
    std::optional<Requantisation> integer;
    std::optional<DynamicScaling> dynamic = {};
  };
  ConvolutionStep(const ConvolutionForm& form, const PixelMap& x, const PixelMap& y,
                  Constants constants, std::vector<PixelOp> epilogue = {})
      : form_(form),
        x_(x),
        y_(y),
        constants_(std::move(constants)),
        epilogue_(std::move(epilogue)) {
    const auto loaded = [](const auto& numbers) {
      return LoadedWeights::of(std::as_bytes(std::span(numbers)));
    };
    if (const auto& with = constants_.integer)
      scaling_ = {loaded(with->biases), loaded(with->multipliers)};
    if (const auto& with = constants_.dynamic)
      scaling_ = {loaded(with->biases), loaded(with->scales)};
  }

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    if (!packed_) pack(weights);
    const auto finish = [&](const cnn::Range& pixels, const cnn::Range& channels) {
      for (const PixelOp& op : epilogue_) op.run(addresses, {pixels, channels});
    };
    if (const auto& with = constants_.dynamic)
      packed_->set_row_scales(reinterpret_cast<const RowScale*>(addresses[with->row_scales]));
    packed_->run(x_.at(addresses, 0), y_.at(addresses, 0), pool, finish);
    if (!weights.stays(constants_.weights)) packed_.reset();
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return {constants_.weights}; }
  void prepare(Weights& weights) override { pack(weights); }
  void trim(const Weights& weights) override {
    if (!weights.stays(constants_.weights)) packed_.reset();
  }
  void list_weights(WeightList& list) const override {
    list.insert(list.end(), scaling_.begin(), scaling_.end());
    if (packed_ && packed_digest_) list.push_back({packed_->packed_weights(), *packed_digest_});
  }
  [[nodiscard]] OwnMemory own_memory() const override {
    const auto table = Convolution::table_bytes(form_);
    const auto packing = table + 2 * constants_.weights_bytes;
    return Convolution::keeps_table(form_) ? OwnMemory{table, 0, packing, true}
                                           : OwnMemory{0, table, packing, true};
  }

 private:
  void pack(Weights& weights) {
    const std::vector used{constants_.weights};
    weights.before(used);
    const auto floats = [&](std::size_t number) {
      return reinterpret_cast<const float*>(weights.data(number));
    };
    const auto* levels = reinterpret_cast<const std::int8_t*>(weights.data(constants_.weights));
    if (constants_.integer) {
      packed_.emplace(form_, levels, *constants_.integer);
    } else if (const auto& with = constants_.dynamic) {
      packed_.emplace(form_, levels, with->biases.data(), with->scales.data());
    } else {
      packed_.emplace(form_, floats(constants_.weights),
                      constants_.bias ? floats(*constants_.bias) : nullptr);
    }
    packed_digest_.reset();
    if (weights.stays(constants_.weights)) packed_digest_ = digest_of(packed_->packed_weights());
    weights.after(used);
    weights.replaced(constants_.weights);
  }

  const ConvolutionForm form_;
  const PixelMap x_;
  const PixelMap y_;
  const Constants constants_;
  const std::vector<PixelOp> epilogue_;
  std::optional<Convolution> packed_;
  std::optional<Digest> packed_digest_;  // Weights that stream have none.
  WeightList scaling_;
};

// If windows tile the rows, as in a patch embedding, each row of a window is one wide pixel.
// XNNPACK is slow on the three channels of an image.
ConvolutionForm with_merged_columns(ConvolutionForm form) {
  const std::int64_t columns = form.kernel.width;
  if (form.strides.width != columns || form.dilations.width != 1 || form.x.width % columns != 0 ||
      form.pads_begin.width + form.pads_end.width != 0 || form.x_stride != form.inputs) {
    return form;
  }
  form.x.width /= columns;
  form.x_stride = form.inputs *= columns;
  form.kernel.width = form.strides.width = 1;
  return form;
}

// [output][pixel of the window][input], scaled.
BufferId pack_weights(Builder& builder, const Group& group) {
  const cnn::Tensor& weights = builder.graph().weights.at(group.head.inputs[1]);
  const auto plain = plain_desc(weights.shape);
  const auto inputs = weights.shape[1];
  if (!group.scaling &&
      (inputs == 1 || cnn::element_count(weights.shape) == weights.shape[0] * inputs)) {
    return builder.packed(weights, 0, plain, plain);
  }
  return builder.packed_of([&] { return folded_weights_by_tap(builder.graph(), group); }, plain,
                           plain);
}

}  // namespace

ConvolutionForm convolution_form(const cnn::ConvKernel& kernel, const cnn::Shape& x,
                                 const cnn::Shape& weights) {
  const auto plane = [](const std::vector<std::int64_t>& axes) {
    return ConvolutionForm::Plane{axes.size() > 1 ? axes[axes.size() - 2] : 1, axes.back()};
  };
  const cnn::Window& window = kernel.window;
  const bool flat = window.kernel.size() == 1;
  ConvolutionForm form;
  form.images = x[0];
  form.x = {flat ? 1 : x[2], x.back()};
  form.kernel = plane(window.kernel);
  form.strides = plane(window.strides);
  form.dilations = plane(window.dilations);
  form.pads_begin = {flat ? 0 : window.pads_begin[0], window.pads_begin.back()};
  form.pads_end = {flat ? 0 : window.pads_end[0], window.pads_end.back()};
  form.groups = kernel.groups;
  form.inputs = weights[1];
  form.outputs = weights[0] / kernel.groups;
  return form;
}

Limits limits_of(std::span<const PostOp> post) {
  constexpr float kInfinite = std::numeric_limits<float>::infinity();
  using Function = cnn::UnaryKernel::Function;
  Limits limits{false, -kInfinite, kInfinite};
  if (post.empty() || post[0].kind != PostOp::Kind::unary) return limits;
  const auto& unary = post[0].unary;
  if (unary.function == Function::relu) return {true, 0, kInfinite};
  const bool clips = unary.function == Function::clip && unary.alpha < unary.beta;
  return clips ? Limits{true, unary.alpha, unary.beta} : limits;
}

std::vector<PixelOp> epilogue_of(std::span<const PostOp> post, const PixelMap& y,
                                 const MapOf& map_of) {
  std::vector<PixelOp> epilogue;
  for (const PostOp& op : post) {
    epilogue.push_back(op.kind == PostOp::Kind::add
                           ? elementwise(post_op_loop(op), {y, y, map_of(op.operand)})
                           : activation(op.unary, y, y));
  }
  return epilogue;
}

void add_convolution(Builder& builder, ConvolutionForm form, const PixelMap& x, const PixelMap& y,
                     BufferId weights, const std::vector<float>& bias,
                     std::vector<PixelOp> epilogue) {
  form.x_stride = x.stride;
  form.y_stride = y.stride;
  form.is_half = y.is_half();
  const auto& buffer = builder.buffers[weights];
  ConvolutionStep::Constants constants{buffer.constant, buffer.bytes, {}, {}};
  std::vector<BufferId> used{x.buffer, y.buffer, weights};
  if (!bias.empty()) {
    used.push_back(builder.constant(bias));
    constants.bias = builder.buffers[used.back()].constant;
  }
  used = with_operands(std::move(used), epilogue);
  builder.add(std::make_unique<ConvolutionStep>(with_merged_columns(form), x, y, constants,
                                                std::move(epilogue)),
              used, form.is_half ? "xnnpack fp16" : "xnnpack");
}

void add_convolution(Builder& builder, const Group& group, const PixelMap& x, const PixelMap& y,
                     const Limits& limits, std::vector<PixelOp> epilogue) {
  const cnn::Shape& weights = builder.shape(group.head.inputs[1]);
  ConvolutionForm form = convolution_form(std::get<cnn::ConvKernel>(group.head.kernel),
                                          builder.shape(group.head.inputs[0]), weights);
  form.least = limits.least;
  form.most = limits.most;
  add_convolution(builder, form, x, y, pack_weights(builder, group),
                  folded_bias(builder.graph(), group, {0, weights[0]}), std::move(epilogue));
}

void add_convolution(Builder& builder, const Group& group, const PixelMap& x, const PixelMap& y,
                     const MapOf& map_of) {
  Limits limits = limits_of(group.post);
  // XNNPACK refuses limits that are equal after rounding.
  if (y.is_half() && nearest_half(limits.least) == nearest_half(limits.most))
    limits = limits_of({});
  add_convolution(builder, group, x, y, limits,
                  epilogue_of(std::span(group.post).subspan(limits.absorbed ? 1 : 0), y, map_of));
}

void add_integer_convolution(Builder& builder, const ConvolutionForm& form, const PixelMap& x,
                             const PixelMap& y, BufferId weights, Requantisation with,
                             std::vector<PixelOp> epilogue) {
  const auto& buffer = builder.buffers[weights];
  ConvolutionStep::Constants constants{buffer.constant, buffer.bytes, {}, std::move(with)};
  const auto used = with_operands({x.buffer, y.buffer, weights}, epilogue);
  builder.add(
      std::make_unique<ConvolutionStep>(form, x, y, std::move(constants), std::move(epilogue)),
      used, "xnnpack int8");
}

void add_dynamic_product(Builder& builder, const PixelMap& rows, const PixelMap& y,
                         const Limits& limits, BufferId weights, DynamicScaling with,
                         std::vector<PixelOp> epilogue) {
  ConvolutionForm form;
  form.x.width = rows.pixels;
  form.inputs = form.x_stride = rows.channels;
  form.outputs = y.channels;
  form.y_stride = y.stride;
  form.least = limits.least;
  form.most = limits.most;
  const auto used = with_operands({rows.buffer, y.buffer, weights, with.row_scales}, epilogue);
  const auto& buffer = builder.buffers[weights];
  ConvolutionStep::Constants constants{buffer.constant, buffer.bytes, {}, {}, std::move(with)};
  builder.add(
      std::make_unique<ConvolutionStep>(form, rows, y, std::move(constants), std::move(epilogue)),
      used, "xnnpack int8");
}

void add_pointwise(Builder& builder, const Place& x, const Place& y, BufferId weights,
                   const std::vector<float>& bias) {
  const PixelMap from = pixel_map(x);
  const PixelMap to = pixel_map(y);
  const Limits none = limits_of({});
  ConvolutionForm form;
  form.x.width = from.pixels;
  form.inputs = from.channels;
  form.outputs = to.channels;
  form.least = none.least;
  form.most = none.most;
  add_convolution(builder, form, from, to, weights, bias);
}

bool emit_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  const auto& inputs = group.head.inputs;
  for (std::size_t i = 1; i < inputs.size(); ++i) {
    if (!inputs[i].empty() && !builder.graph().is_weight(inputs[i])) return false;
  }
  if (kernel.window.kernel.size() > 2 || !builder.is_floats(group.head.outputs[0])) return false;
  if (emit_wide_depthwise(builder, group, kernel) || emit_by_taps(builder, group, kernel))
    return true;
  const std::string& output = group.outputs().front();
  if (suits_narrow(builder, group, kernel)) {
    const Place y = define_last(builder, output);
    add_post_ops(builder, y, add_narrow(builder, group, kernel, pixel_map(y)));
    return true;
  }
  if (emit_winograd_last(builder, group, kernel)) return true;
  const Place x = place_last(builder, inputs[0]);
  const PixelMap from = pixel_map(readable_beyond(builder, inputs[0], x));
  add_convolution(builder, group, from, pixel_map(define_last(builder, output)),
                  [&](const std::string& value) { return pixel_map(place_last(builder, value)); });
  return true;
}

}  // namespace hyps::engine
