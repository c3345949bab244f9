#include "common/model/engine/integer/dynamic.hpp"

#include <array>
#include <memory>

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/integer/multiplier.hpp"
#include "common/model/engine/vector_math.hpp"
#include "common/model/engine/winograd/emitter.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

// One row of a patch.
struct ScaledRow {
  const std::int32_t* products;
  const std::int32_t* weight_sums;
  const float* scales;
  const float* biases;
  const float* residual;
  RowScale scale;
};

template <bool adds_residual>
HYPS_INLINE void write_scaled(float* __restrict y, const ScaledRow row, std::int64_t count,
                              const Limits limits) {
  for (std::int64_t m = 0; m < count; ++m) {
    const std::int32_t sum = row.products[m] - row.scale.zero_point * row.weight_sums[m];
    float value = static_cast<float>(sum) * (row.scale.scale * row.scales[m]) + row.biases[m];
    if constexpr (adds_residual) value += row.residual[m];
    value = limits.least > value ? limits.least : value;
    y[m] = limits.most < value ? limits.most : value;
  }
}

class DynamicLayer {
 public:
  DynamicLayer(Builder& builder, const Group& group, const cnn::DynamicKernel& kernel)
      : builder_(builder),
        group_(group),
        is_conv_(kernel.conv.has_value()),
        x_(map_of(group.head.inputs[0])) {
    const std::string& output = group.outputs().front();
    y_ = is_conv_ ? pixel_map(define_last(builder, output))
                  : as_rows(builder.define(output, plain_desc(builder.shape(output))), output);
    form_.x.width = x_.pixels;
    form_.inputs = x_.channels;
    if (kernel.conv)
      form_ = convolution_form(*kernel.conv, builder.shape(group.head.inputs[0]), operand(1).shape);
  }

  void add_by_product(Int8Library library) {
    if (library == Int8Library::onednn && !is_exact_in_onednn(builder_, operand(1)))
      library = Int8Library::floats;
    std::span<const PostOp> post = group_.post;
    const bool adds = !post.empty() && post[0].kind == PostOp::Kind::add;
    const PixelMap residual = adds ? map_of(post[0].operand) : y_;
    if (adds) post = post.subspan(1);
    const Limits limits = limits_of(post);
    const auto epilogue = epilogue_for(post.subspan(limits.absorbed ? 1 : 0), 0, y_.channels);
    const BufferId biases = builder_.constant(operand(2).f32());
    const BufferId scales = builder_.constant(operand(3).f32());
    const auto finish = [=, y = y_](const Addresses& addresses, const MapPatch& patch,
                                    const PatchSums& sums) {
      const std::int64_t first = patch.channels.begin;
      const std::int64_t count = patch.channels.size();
      const auto floats = [](std::byte* bytes) { return reinterpret_cast<float*>(bytes); };
      vectorised([&]<int>() {
        for (std::int64_t i = 0; i < patch.pixels.size(); ++i) {
          float* to = floats(y.at(addresses, patch.pixels.begin + i, first));
          const ScaledRow row{sums.products + i * count,
                              sums.weights,
                              floats(addresses[scales]) + first,
                              floats(addresses[biases]) + first,
                              floats(residual.at(addresses, patch.pixels.begin + i, first)),
                              sums.scales[i]};
          adds ? write_scaled<true>(to, row, count, limits)
               : write_scaled<false>(to, row, count, limits);
        }
      });
      for (const PixelOp& op : epilogue) op.run(addresses, patch);
    };
    add_product(builder_, library, rounded_windows(form_, x_, /*is_signed=*/false), operand(1),
                finish, with_operands({y_.buffer, residual.buffer, biases, scales}, epilogue));
  }

  // XNNPACK divides the work itself, so all rows are rounded first.
  void add_by_xnnpack() {
    const Windows windows = rounded_windows(form_, x_, /*is_signed=*/true);
    const PixelMap rows = new_pixel_map(builder_, {windows.count, windows.depth}, 1);
    const BufferId scales = builder_.scratch(
        static_cast<std::size_t>(windows.count + RowScale::kSpare) * sizeof(RowScale));
    const auto round = [=](const Addresses& addresses, const cnn::Range& range) {
      auto* all = reinterpret_cast<RowScale*>(addresses[scales]);
      windows.write(addresses, range,
                    {rows.at(addresses, range.begin), rows.stride, all + range.begin});
      if (range.end == windows.count)
        std::fill_n(all + range.end, RowScale::kSpare, all[range.end - 1]);
    };
    const double work = kMoveCost * static_cast<double>(windows.count * windows.depth);
    builder_.add(std::make_unique<LoopStep>(split(windows.count, 1, work), round),
                 std::array{x_.buffer, rows.buffer, scales}, "quantise rows");
    const Limits limits = limits_of(group_.post);
    const auto post = std::span(group_.post).subspan(limits.absorbed ? 1 : 0);
    for (const cnn::Range& outputs : step_ranges(operand(1))) {
      const auto part_of = [&](std::size_t input) {
        const float* all = operand(input).f32().data();
        return std::vector(all + outputs.begin, all + outputs.end);
      };
      add_dynamic_product(builder_, rows, y_.part(outputs.begin, outputs.size()), limits,
                          pack_int8(builder_, operand(1), outputs),
                          {scales, part_of(2), part_of(3)},
                          epilogue_for(post, outputs.begin, outputs.size()));
    }
  }

 private:
  [[nodiscard]] const cnn::Tensor& operand(std::size_t input) const {
    return builder_.graph().weights.at(group_.head.inputs[input]);
  }
  [[nodiscard]] PixelMap as_rows(const Place& plain, const std::string& value) const {
    const cnn::Shape& shape = builder_.shape(value);
    return {plain.buffer, plain.offset, cnn::element_count(shape) / shape.back(), shape.back(),
            shape.back()};
  }
  PixelMap map_of(const std::string& value) {
    return is_conv_ ? pixel_map(place_last(builder_, value))
                    : as_rows(builder_.place_plain(value), value);
  }
  std::vector<PixelOp> epilogue_for(std::span<const PostOp> post, std::int64_t first,
                                    std::int64_t count) {
    return epilogue_of(post, y_.part(first, count),
                       [&](const std::string& value) { return map_of(value).part(first, count); });
  }

  Builder& builder_;
  const Group& group_;
  const bool is_conv_;
  const PixelMap x_;
  PixelMap y_;
  ConvolutionForm form_;
};

}  // namespace

void emit_dynamic(Builder& builder, const Group& group, const cnn::DynamicKernel& kernel,
                  Int8Library library) {
  const bool prefers_floats = builder.graph().may_skip_rounding && !has_dot_products();
  if (prefers_floats && kernel.conv && emit_winograd_last(builder, group, *kernel.conv)) return;
  DynamicLayer layer(builder, group, kernel);
  library == Int8Library::xnnpack ? layer.add_by_xnnpack() : layer.add_by_product(library);
}

}  // namespace hyps::engine
