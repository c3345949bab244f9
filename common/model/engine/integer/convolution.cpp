#include "common/model/engine/integer/convolution.hpp"

#include <array>

#include "common/model/engine/vectors.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

bool gains_from_gathering(const ConvolutionForm& form) {
  constexpr std::int64_t kMaxChannels = 4;
  constexpr std::int64_t kMaxTaps = 49;
  return form.groups == 1 && form.inputs <= kMaxChannels && form.x_stride == form.inputs &&
         form.dilations.height * form.dilations.width == 1 && !form.reads_pixels_as_they_lie() &&
         form.kernel.height * form.kernel.width <= kMaxTaps;
}

HYPS_INLINE void write_levels(std::int8_t* __restrict y, const std::int32_t* products,
                              const std::uint32_t* offsets, const float* multipliers,
                              std::int64_t count, const cnn::Quantiser output) {
  for (std::int64_t m = 0; m < count; ++m) {
    const auto sum =
        static_cast<std::int32_t>(static_cast<std::uint32_t>(products[m]) + offsets[m]);
    y[m] = output.level_at(static_cast<float>(sum) * multipliers[m]);
  }
}

void add_by_onednn(Builder& builder, const Operation& op, const ConvolutionForm& form,
                   const PixelMap& x, const PixelMap& y, const std::vector<PixelOp>& epilogue) {
  const auto& kernel = std::get<cnn::IntegerConvKernel>(op.kernel);
  const auto& constants = builder.graph().weights;
  const BufferId biases = builder.constant(constants.at(op.inputs[2]).f32());
  const BufferId multipliers = builder.constant(constants.at(op.inputs[3]).f32());
  const int zero_point = kernel.input.zero_point - cnn::Quantiser::kLowest;
  const auto finish = [=, output = kernel.output](const Addresses& addresses, const MapPatch& patch,
                                                  const PatchSums& sums) {
    const std::int64_t first = patch.channels.begin;
    const std::int64_t count = patch.channels.size();
    const auto floats = [&](BufferId id) {
      return reinterpret_cast<const float*>(addresses[id]) + first;
    };
    vectorised([&]<int>() {
      std::array<std::uint32_t, PatchSums::kMaxChannels> offsets;  // They may wrap around.
      for (std::int64_t m = 0; m < count; ++m) {
        offsets[static_cast<std::size_t>(m)] =
            static_cast<std::uint32_t>(static_cast<std::int32_t>(floats(biases)[m])) -
            static_cast<std::uint32_t>(zero_point * sums.weights[m]);
      }
      auto* to = reinterpret_cast<std::int8_t*>(y.at(addresses, patch.pixels.begin, first));
      const float* factors = floats(multipliers);
      const std::int32_t* products = sums.products;
      const cnn::Quantiser quantiser = output;
      for (std::int64_t i = 0, rows = patch.pixels.size(), stride = y.stride; i < rows; ++i)
        write_levels(to + i * stride, products + i * count, offsets.data(), factors, count,
                     quantiser);
    });
    for (const PixelOp& one : epilogue) one.run(addresses, patch);
  };
  add_product(builder, Int8Library::onednn, level_windows(form, x, kernel.input.zero_point),
              constants.at(op.inputs[1]), finish,
              with_operands({y.buffer, biases, multipliers}, epilogue));
}

}  // namespace

void add_level_convolution(Builder& builder, const Operation& op, Levels x, const Levels& y,
                           const LevelEpilogue& epilogue_for, Int8Library library) {
  const auto& kernel = std::get<cnn::IntegerConvKernel>(op.kernel);
  const auto& constants = builder.graph().weights;
  const cnn::Tensor& weights = constants.at(op.inputs[1]);
  ConvolutionForm form = convolution_form(kernel.conv, builder.shape(op.inputs[0]), weights.shape);
  form.x_stride = x.stride;
  if (library == Int8Library::onednn && form.groups == 1 && is_exact_in_onednn(builder, weights)) {
    return add_by_onednn(builder, op, form, x.map(), y.map(), epilogue_for({0, y.channels}));
  }
  if (gains_from_gathering(form)) {
    x = add_gathering(builder, x, form, static_cast<std::int8_t>(kernel.input.zero_point));
    form = {};
    form.x.width = x.pixels;
    form.inputs = form.x_stride = x.channels;
  }
  form.y_stride = y.stride;
  const auto ranges =
      form.groups > 1 ? std::vector{cnn::Range{0, y.channels}} : step_ranges(weights);
  for (const cnn::Range& outputs : ranges) {
    form.outputs = outputs.size() / form.groups;
    Requantisation with{kernel.input.zero_point, kernel.output.zero_point, {}, {}};
    for (auto m = static_cast<std::size_t>(outputs.begin); std::cmp_less(m, outputs.end); ++m) {
      with.biases.push_back(static_cast<std::int32_t>(constants.at(op.inputs[2]).f32()[m]));
      with.multipliers.push_back(constants.at(op.inputs[3]).f32()[m]);
    }
    const BufferId packed = pack_int8(builder, weights, outputs);
    add_integer_convolution(builder, form, x.map(), y.part(outputs.begin, outputs.size()).map(),
                            packed, std::move(with), epilogue_for(outputs));
  }
}

}  // namespace hyps::engine
