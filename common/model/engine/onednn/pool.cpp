// PoolingForward: one primitive for each range of channels of each image; or our own for the
// largest values of blocked maps, which takes an eighth of the time.
#include <algorithm>
#include <array>
#include <map>
#include <string_view>

#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/max_pool.hpp"
#include "common/model/engine/onednn/attributes.hpp"
#include "common/model/engine/onednn/kernels.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

// How long one value of one window takes, in operations of a dense convolution.
constexpr double kTapCost = 32;
constexpr double kOwnTapCost = 6;
constexpr std::int64_t kLeastBlock = 8;  // channels, of oneDNN's layouts

dnnl::algorithm algorithm_of(cnn::PoolKernel::Kind kind) {
  switch (kind) {
    case cnn::PoolKernel::Kind::max:
      return dnnl::algorithm::pooling_max;
    case cnn::PoolKernel::Kind::average_with_pads:
      return dnnl::algorithm::pooling_avg_include_padding;
    case cnn::PoolKernel::Kind::average_without_pads:
      return dnnl::algorithm::pooling_avg_exclude_padding;
  }
  return dnnl::algorithm::pooling_max;
}

class PoolEmitter {
 public:
  PoolEmitter(Builder& builder, const Group& group, const cnn::PoolKernel& kernel)
      : builder_(builder),
        kernel_(kernel),
        x_shape_(builder.shape(group.head.inputs[0])),
        y_shape_(builder.shape(group.head.outputs[0])),
        input_(group.head.inputs[0]),
        x_(builder.place(input_)),
        output_(group.outputs().front()) {}

  bool run() {
    const auto whole = choose_form();
    if (!whole) return false;
    y_ = builder_.define(output_, whole.dst_desc());
    if (add_own()) return true;
    if (!add_slices()) builder_.add({piece(whole, {0, x_.desc}, {0, y_.desc})});
    return true;
  }

 private:
  [[nodiscard]] PoolingForward::primitive_desc describe(const Desc& x, const Desc& y) const {
    const auto& window = kernel_.window;
    auto dilations = window.dilations;
    auto pads_end = window.pads_end;
    for (std::size_t i = 0; i < dilations.size(); ++i) {
      const auto extent = (window.kernel[i] - 1) * window.dilations[i] + 1;
      const auto used = (y_shape_[i + 2] - 1) * window.strides[i] + extent - x_shape_[i + 2] -
                        window.pads_begin[i];
      pads_end[i] = std::max<std::int64_t>(used, 0);  // oneDNN refuses pads wider than the window
      --dilations[i];                                 // and counts dilations from 0
    }
    return form_of<PoolingForward>(builder_.engine(), attributes_with({}),
                                   dnnl::prop_kind::forward_inference, algorithm_of(kernel_.kind),
                                   x, y, window.strides, window.kernel, dilations,
                                   window.pads_begin, pads_end);
  }

  // On plain maps most processors get a loop over single values; in blocks they take an eighth, and
  // the largest are found by our own.
  PoolingForward::primitive_desc choose_form() {
    const auto is_fast = [](const auto& form) {
      return std::string_view(form.impl_info_str()).starts_with("jit");
    };
    auto form = describe(x_.desc, any_desc(y_shape_));
    const bool has_own = kernel_.kind == cnn::PoolKernel::Kind::max && is_plain(x_.desc);
    if (!form || (is_fast(form) && !has_own)) return form;
    const auto block = std::max<std::int64_t>(kLeastBlock, widest_vector());
    const auto blocked = blocked_desc(x_shape_, block);
    if (!blocked || x_shape_[1] < block) return form;
    auto faster = describe(*blocked, any_desc(y_shape_));
    if (!faster || !is_fast(faster)) return form;
    x_ = builder_.place_as(input_, *blocked);
    return faster;
  }

  [[nodiscard]] PieceDraft piece(const PoolingForward::primitive_desc& form, const Slice& from,
                                 const Slice& to) const {
    return {PoolingForward(form),
            {part_of(DNNL_ARG_SRC, x_, from.offset, from.desc),
             part_of(DNNL_ARG_DST, y_, to.offset, to.desc)},
            form.scratchpad_desc()};
  }

  [[nodiscard]] double taps() const {
    double taps = 1;
    for (const auto extent : kernel_.window.kernel) taps *= static_cast<double>(extent);
    return taps;
  }

  // False, with nothing added, if it is another function or the maps lie otherwise.
  bool add_own() {
    const auto from = layout_of(x_.desc);
    const auto to = layout_of(y_.desc);
    const auto is_blocked = [](const MemoryLayout& map) {
      return map.blocked && map.offset == 0 && map.blocks.size() == 1 && map.blocks[0].first == 1;
    };
    const auto& window = kernel_.window;
    if (kernel_.kind != cnn::PoolKernel::Kind::max || window.kernel.size() != 2 ||
        window.dilations != std::vector<std::int64_t>{1, 1} || !is_blocked(from) ||
        !is_blocked(to) || from.blocks != to.blocks) {
      return false;
    }
    const auto axis = [&](std::size_t i) {
      return MaxPool::Axis{x_shape_[i + 2], y_shape_[i + 2], window.kernel[i], window.strides[i],
                           window.pads_begin[i]};
    };
    const MaxPool pool{axis(0), axis(1), from.blocks[0].second};
    if (!fits(pool)) return false;
    const auto height = y_shape_[2];
    const auto blocks = (y_shape_[1] + pool.block - 1) / pool.block;
    const auto run = [=, x = x_, y = y_](const Addresses& addresses, const cnn::Range& range) {
      const auto* maps = reinterpret_cast<const float*>(addresses[x.buffer] + x.offset);
      auto* results = reinterpret_cast<float*>(addresses[y.buffer] + y.offset);
      for (auto i = range.begin; i < range.end; ++i) {
        const auto image = i / height / blocks;
        const auto block = i / height % blocks;
        compute_row(
            pool, maps + image * from.strides[0] + block * from.strides[1], i % height,
            results + image * to.strides[0] + block * to.strides[1] + i % height * to.strides[2]);
      }
    };
    const auto work = kOwnTapCost * taps() * static_cast<double>(cnn::element_count(y_shape_));
    builder_.add(std::make_unique<LoopStep>(split(y_shape_[0] * blocks * height, 1, work), run),
                 std::array{x_.buffer, y_.buffer}, "largest values");
    return true;
  }

  // False, with nothing added, if the channels are not contiguous.
  bool add_slices() {
    const auto unit = std::max(channel_block(x_.desc), channel_block(y_.desc));
    const auto of_image = cnn::element_count(y_shape_) / y_shape_[0];
    const auto work = taps() * static_cast<double>(of_image);
    std::vector<PieceDraft> pieces;
    for (const auto& [begin, end] : split(x_shape_[1], unit, kTapCost * work)) {
      for (std::int64_t n = 0; n < x_shape_[0]; ++n) {
        const auto from = channel_slice(x_.desc, n, begin, end);
        const auto to = channel_slice(y_.desc, n, begin, end);
        if (!from || !to) return false;
        const auto form = describe(from->desc, to->desc);
        if (!form) return false;
        pieces.push_back(piece(form, *from, *to));
      }
    }
    builder_.add(pieces);
    return true;
  }

  Builder& builder_;
  const cnn::PoolKernel& kernel_;
  const cnn::Shape x_shape_;
  const cnn::Shape y_shape_;
  const std::string& input_;
  Place x_;
  const std::string& output_;
  Place y_;
};

}  // namespace

bool emit(Builder& builder, const Group& group, const cnn::PoolKernel& kernel) {
  return PoolEmitter(builder, group, kernel).run();
}

}  // namespace hyps::engine
