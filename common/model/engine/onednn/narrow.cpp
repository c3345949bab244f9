#include "common/model/engine/onednn/narrow.hpp"

#include <algorithm>

#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/narrow.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/attributes.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kFewInputs = 4;  // an image's

bool is_narrow(const cnn::ConvKernel& kernel, const cnn::Shape& weights) {
  return NarrowConvolution::is_possible() && kernel.window.kernel.size() == 2 &&
         kernel.groups == 1 && weights[1] <= kFewInputs;
}

// The inputs of one row of the result, with their padding: [row of the window][channel][column].
struct Strip {
  cnn::Window window;
  cnn::Shape x;
  std::int64_t width = 0;

  [[nodiscard]] std::size_t floats() const {
    return static_cast<std::size_t>(window.kernel[0] * x[1] * width);
  }

  // In the order of the weights: [tap][channel] as in XNNPACK, or else [channel][tap].
  [[nodiscard]] std::vector<std::int64_t> reads(bool by_tap) const {
    const std::int64_t taps = window.kernel[0] * window.kernel[1];
    std::vector<std::int64_t> offsets;
    for (std::int64_t i = 0; i < taps * x[1]; ++i) {
      const std::int64_t tap = by_tap ? i / x[1] : i % taps;
      const std::int64_t channel = by_tap ? i % x[1] : i / taps;
      offsets.push_back((tap / window.kernel[1] * x[1] + channel) * width +
                        tap % window.kernel[1] * window.dilations[1]);
    }
    return offsets;
  }

  // It does not write the columns of the padding, which must be zero.
  void fill(float* strip, const float* image, std::int64_t row) const {
    for (std::int64_t i = 0; i < window.kernel[0]; ++i) {
      const auto source = row * window.strides[0] + i * window.dilations[0] - window.pads_begin[0];
      for (std::int64_t c = 0; c < x[1]; ++c) {
        float* to = strip + (i * x[1] + c) * width + window.pads_begin[1];
        if (source < 0 || source >= x[2]) {
          std::fill_n(to, x[3], 0.0F);
        } else {
          std::copy_n(image + (c * x[2] + source) * x[3], x[3], to);
        }
      }
    }
  }
};

enum class NarrowOutput { blocked, channels_last, fp16 };

void add_rows(Builder& builder, const Group& group, const cnn::Window& window, const Place& x,
              const std::vector<Place>& residual, const Place& y, const MapView& view,
              NarrowOutput output) {
  const cnn::Shape shape = builder.shape(group.outputs().front());
  const Strip strip{window, dims_of(x.desc),
                    window.pads_begin[1] + dims_of(x.desc)[3] + window.pads_end[1]};
  const bool by_tap = output != NarrowOutput::blocked;
  const bool converts = output == NarrowOutput::fp16;
  const NarrowConvolution form{
      .reads = strip.reads(by_tap),
      .step = window.strides[1],
      .y = converts ? channels_last_view(shape, shape[1], view.block) : view,
      .ending = absorbed_of(group.post).ending};
  const auto layout = plain_desc(builder.shape(group.head.inputs[1]));
  const auto packed = builder.packed_of(
      [&] {
        return form.packed(by_tap ? folded_weights_by_tap(builder.graph(), group)
                                  : folded_weights(builder.graph(), group, {0, shape[1]}));
      },
      layout, layout);
  auto bias_values = folded_bias(builder.graph(), group, {0, shape[1]});
  bias_values.resize(static_cast<std::size_t>(shape[1]));
  const auto bias = builder.constant(bias_values);

  const auto height = shape[2];
  const auto width = shape[3];
  const auto compute = [=](const ConvMemory& memory, const Addresses& addresses,
                           cnn::Range pixels) {
    std::vector<float> inputs(strip.floats());
    std::vector<float> results(converts ? static_cast<std::size_t>(width * shape[1]) : 0);
    for (auto pixel = pixels.begin; pixel < pixels.end;) {
      const auto column = pixel % width;
      const auto image = pixel / width / height;
      const auto result = image * view.next_image + pixel % (height * width) * view.next_pixel;
      const auto count = std::min(width - column, pixels.end - pixel);
      strip.fill(inputs.data(), memory.x + image * strip.x[1] * strip.x[2] * strip.x[3],
                 pixel / width % height);
      ConvMemory row = memory;
      row.x = inputs.data() + column * form.step;
      row.y = converts ? results.data() : memory.y + result;
      if (memory.residual != nullptr) row.residual += result;
      form.run(row, count);
      if (converts) {
        const Rows<Half> halves{address_of<Half>(y, addresses) + result, view.next_pixel};
        convert(halves, {results.data(), shape[1]}, {count, shape[1]});
        require_finite(halves, {count, shape[1]});
      }
      pixel += count;
    }
  };
  const auto flops =
      2.0 * static_cast<double>(cnn::element_count(shape)) * static_cast<double>(form.reads.size());
  const auto pieces = split(shape[0] * height * width, 1, flops);
  const auto run = [=](const ConvMemory& memory, const Addresses& addresses, Pool& pool) {
    pool.run(static_cast<int>(pieces.size()), [&](int piece, int /*lane*/) {
      compute(memory, addresses, pieces[static_cast<std::size_t>(piece)]);
    });
  };
  OwnConvolution step{x, y, residual, packed, bias, run};
  step.streams_weights = false;
  add_own_convolution(builder, std::move(step), "by rows");
}

}  // namespace

bool emit_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y) {
  if (!is_narrow(kernel, builder.shape(group.head.inputs[1])) || !is_plain(x)) return false;
  const auto view = map_view(y, NarrowConvolution::kBlock);
  if (!view || pixels_of(y) || !is_dense(y)) return false;
  const auto map = builder.place_as(group.head.inputs[0], x);
  const auto absorbed = absorbed_of(group.post);
  std::vector<Place> residual;
  if (absorbed.adds) residual = {builder.place_as(group.post[0].operand, y)};
  const auto to = builder.define(group.outputs().front(), y);
  add_rows(builder, group, kernel.window, map, residual, to, *view, NarrowOutput::blocked);
  add_post_ops(builder, to, std::span(group.post).subspan(absorbed.count));
  return true;
}

bool suits_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  const cnn::Shape& weights = builder.shape(group.head.inputs[1]);
  // XNNPACK is fast on windows that tile the rows, as in a patch embedding.
  return is_narrow(kernel, weights) && kernel.window.strides[1] < weights[3] &&
         weights[0] % NarrowConvolution::kBlock == 0 && !absorbed_of(group.post).adds &&
         is_plain(builder.place(group.head.inputs[0]).desc);
}

std::span<const PostOp> add_narrow(Builder& builder, const Group& group,
                                   const cnn::ConvKernel& kernel, const PixelMap& y) {
  const Place x = builder.place_plain(group.head.inputs[0]);
  const cnn::Shape& shape = builder.shape(group.outputs().front());
  add_rows(builder, group, kernel.window, x, {}, {y.buffer, {}, y.offset},
           channels_last_view(shape, y.stride, NarrowConvolution::kBlock),
           y.is_half() ? NarrowOutput::fp16 : NarrowOutput::channels_last);
  return std::span(group.post).subspan(absorbed_of(group.post).count);
}

}  // namespace hyps::engine
