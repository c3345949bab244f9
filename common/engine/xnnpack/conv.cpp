// Convolutions of maps and, where a map is a row of pixels, products with constant matrices.
#include <algorithm>
#include <limits>

#include "common/engine/executor/folded.hpp"
#include "common/engine/executor/maps.hpp"
#include "common/engine/native/kernels.hpp"
#include "common/engine/winograd/emitter.hpp"
#include "common/engine/xnnpack/convolution.hpp"
#include "common/engine/xnnpack/depthwise.hpp"
#include "common/engine/xnnpack/dilated.hpp"
#include "common/engine/xnnpack/kernels.hpp"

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
  };
  ConvolutionStep(const ConvolutionForm& form, const Place& x, const Place& y, Constants constants)
      : form_(form), x_(x), y_(y), constants_(std::move(constants)) {}

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    if (!packed_) pack(weights);
    packed_->run(addresses[x_.buffer] + x_.offset, addresses[y_.buffer] + y_.offset, pool);
    if (!weights.stays(constants_.weights)) packed_.reset();
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return {constants_.weights}; }
  void prepare(Weights& weights) override { pack(weights); }
  void trim(const Weights& weights) override {
    if (!weights.stays(constants_.weights)) packed_.reset();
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
    if (constants_.integer) {
      packed_.emplace(form_, reinterpret_cast<const std::int8_t*>(weights.data(constants_.weights)),
                      *constants_.integer);
    } else {
      packed_.emplace(form_, floats(constants_.weights),
                      constants_.bias ? floats(*constants_.bias) : nullptr);
    }
    weights.after(used);
    weights.replaced(constants_.weights);
  }

  const ConvolutionForm form_;
  const Place x_;
  const Place y_;
  const Constants constants_;
  std::optional<Convolution> packed_;
};

class LastConvEmitter {
 public:
  LastConvEmitter(Builder& builder, const Group& group, const cnn::ConvKernel& kernel)
      : builder_(builder),
        group_(group),
        kernel_(kernel),
        weights_(builder.graph().weights.at(group.head.inputs[1])),
        limits_(limits_of(group.post)) {}

  void run() {
    const auto& input = group_.head.inputs[0];
    const auto x = place_last(builder_, input);
    const auto& shape = builder_.shape(group_.outputs().front());
    if (suits_winograd(builder_, group_, kernel_, x.desc, channels_last(shape))) {
      run_winograd(x);
    } else {
      run_plain(readable_beyond(builder_, input, x));
    }
  }

 private:
  [[nodiscard]] bool adds_residual() const {
    return !group_.post.empty() && group_.post[0].kind == PostOp::Kind::add;
  }

  void run_winograd(const Place& x) {
    std::optional<Place> residual;
    if (adds_residual()) residual = place_last(builder_, group_.post[0].operand);
    const auto y = define_last(builder_, group_.outputs().front());
    finish(y, add_winograd(builder_, group_, kernel_, x, residual, y));
  }

  void run_plain(const Place& x) {
    const auto y = define_last(builder_, group_.outputs().front());
    add_convolution(builder_, form_of(x, y), x, y, pack_weights(),
                    folded_bias(builder_.graph(), group_, outputs()));
    finish(y, limits_.absorbed ? 1 : 0);
  }

  // What follows in the group, but the first `done`.
  void finish(const Place& y, std::size_t done) {
    add_post_ops(builder_, y, std::span(group_.post).subspan(done));
  }

  [[nodiscard]] ConvolutionForm form_of(const Place& x, const Place& y) const {
    ConvolutionForm form =
        convolution_form(kernel_, builder_.shape(group_.head.inputs[0]), weights_.shape);
    form.x_stride = pixels_of(x.desc)->stride;
    form.y_stride = pixels_of(y.desc)->stride;
    form.least = limits_.least;
    form.most = limits_.most;
    return with_merged_columns(form);
  }

  // If windows tile the rows, as in a patch embedding, each row of a window is one wide pixel.
  // XNNPACK is slow on the three channels of an image.
  static ConvolutionForm with_merged_columns(ConvolutionForm form) {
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
  BufferId pack_weights() {
    const auto inputs = weights_.shape[1];
    const auto pixels = cnn::element_count(weights_.shape) / (weights_.shape[0] * inputs);
    const auto plain = plain_desc(weights_.shape);
    if (!group_.scaling && (pixels == 1 || inputs == 1)) {
      return builder_.packed(weights_, 0, plain, plain);
    }
    return builder_.packed_of(
        [&] {
          const auto source = folded_weights(builder_.graph(), group_, outputs());
          std::vector<float> packed(source.size());
          std::size_t at = 0;
          for (std::int64_t m = 0; m < weights_.shape[0]; ++m) {
            for (std::int64_t p = 0; p < pixels; ++p) {
              for (std::int64_t c = 0; c < inputs; ++c) {
                packed[at++] = source[static_cast<std::size_t>((m * inputs + c) * pixels + p)];
              }
            }
          }
          return packed;
        },
        plain, plain);
  }

  [[nodiscard]] cnn::Range outputs() const { return {0, weights_.shape[0]}; }

  Builder& builder_;
  const Group& group_;
  const cnn::ConvKernel& kernel_;
  const cnn::Tensor& weights_;
  const Limits limits_;
};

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

void add_convolution(Builder& builder, const ConvolutionForm& form, const Place& x, const Place& y,
                     BufferId weights, const std::vector<float>& bias) {
  const auto& buffer = builder.buffers[weights];
  ConvolutionStep::Constants constants{buffer.constant, buffer.bytes, {}, {}};
  std::vector<BufferId> used{x.buffer, y.buffer, weights};
  if (!bias.empty()) {
    used.push_back(builder.constant(bias));
    constants.bias = builder.buffers[used.back()].constant;
  }
  builder.add(std::make_unique<ConvolutionStep>(form, x, y, constants), used, "xnnpack");
}

void add_integer_convolution(Builder& builder, const ConvolutionForm& form, const Place& x,
                             const Place& y, BufferId weights, Requantisation with) {
  const auto& buffer = builder.buffers[weights];
  ConvolutionStep::Constants constants{buffer.constant, buffer.bytes, {}, std::move(with)};
  builder.add(std::make_unique<ConvolutionStep>(form, x, y, std::move(constants)),
              std::vector{x.buffer, y.buffer, weights}, "xnnpack int8");
}

void add_pointwise(Builder& builder, const Place& x, const Place& y, BufferId weights,
                   const std::vector<float>& bias) {
  const Pixels from = pixels_of(x.desc).value();
  const Pixels to = pixels_of(y.desc).value();
  const Limits none = limits_of({});
  ConvolutionForm form;
  form.x.width = from.count;
  form.inputs = from.channels;
  form.x_stride = from.stride;
  form.outputs = to.channels;
  form.y_stride = to.stride;
  form.least = none.least;
  form.most = none.most;
  add_convolution(builder, form, x, y, weights, bias);
}

bool emit_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  const auto& inputs = group.head.inputs;
  for (std::size_t i = 1; i < inputs.size(); ++i) {
    if (!inputs[i].empty() && !builder.graph().is_weight(inputs[i])) return false;
  }
  if (kernel.window.kernel.size() > 2 || !builder.is_floats(group.head.outputs[0])) return false;
  if (emit_wide_depthwise(builder, group, kernel) || emit_by_taps(builder, group, kernel))
    return true;
  LastConvEmitter(builder, group, kernel).run();
  return true;
}

}  // namespace hyps::engine
