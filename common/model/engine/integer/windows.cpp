#include "common/model/engine/integer/windows.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "common/model/cnn/row_quantiser.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

constexpr std::uint8_t kSignBit = 0x80;

template <typename Element, int count>
struct Lanes {
  using Type [[gnu::vector_size(count * sizeof(Element))]] = Element;
};
template <typename Element, int count>
using LanesOf = typename Lanes<Element, count>::Type;

// Visits consecutive windows without dividing for each.
class WindowWalker {
 public:
  WindowWalker(const ConvolutionForm& form, std::int64_t first)
      : form_(form),
        y_(form.y()),
        image_(first / (y_.height * y_.width)),
        row_(first / y_.width % y_.height),
        column_(first % y_.width),
        has_dense_rows_(form.dilations.width == 1 && form.x_stride == form.inputs) {}

  HYPS_INLINE void advance() {
    if (++column_ < y_.width) return;
    column_ = 0;
    if (++row_ < y_.height) return;
    row_ = 0;
    ++image_;
  }

  [[nodiscard]] HYPS_INLINE bool has_padding() const {
    return top() < 0 || left() < 0 ||
           top() + (form_.kernel.height - 1) * form_.dilations.height >= form_.x.height ||
           left() + (form_.kernel.width - 1) * form_.dilations.width >= form_.x.width;
  }

  // Calls visit(place in the window, place in the map, length) for the elements that are no
  // padding, in ascending order.
  template <typename Visit>
  HYPS_INLINE void for_each_run(const Visit& visit) const {
    const std::int64_t taps = form_.kernel.width;
    if (has_dense_rows_ && !has_padding()) {
      const std::int64_t length = taps * form_.inputs;
      const std::int64_t step = form_.dilations.height * form_.x.width * form_.x_stride;
      std::int64_t from =
          ((image_ * form_.x.height + top()) * form_.x.width + left()) * form_.x_stride;
      for (std::int64_t i = 0; i < form_.kernel.height; ++i, from += step)
        visit(i * length, from, length);
      return;
    }
    const std::int64_t begin = has_dense_rows_ ? std::max<std::int64_t>(-left(), 0) : 0;
    const std::int64_t end = has_dense_rows_ ? std::min(taps, form_.x.width - left()) : taps;
    const std::int64_t together = has_dense_rows_ ? end - begin : 1;
    for (std::int64_t i = 0; i < form_.kernel.height; ++i) {
      const std::int64_t y = top() + i * form_.dilations.height;
      if (y < 0 || y >= form_.x.height) continue;
      for (std::int64_t j = begin; j < end; j += together) {
        const std::int64_t x = left() + j * form_.dilations.width;
        if (x < 0 || x >= form_.x.width) continue;
        const std::int64_t pixel = (image_ * form_.x.height + y) * form_.x.width + x;
        visit((i * taps + j) * form_.inputs, pixel * form_.x_stride, together * form_.inputs);
      }
    }
  }

 private:
  [[nodiscard]] std::int64_t top() const {
    return row_ * form_.strides.height - form_.pads_begin.height;
  }
  [[nodiscard]] std::int64_t left() const {
    return column_ * form_.strides.width - form_.pads_begin.width;
  }

  const ConvolutionForm form_;
  const ConvolutionForm::Plane y_;
  std::int64_t image_;
  std::int64_t row_;
  std::int64_t column_;
  const bool has_dense_rows_;
};

// It rounds the length up to whole vectors.
template <int bytes>
HYPS_INLINE void copy_flipped(std::byte* to, const std::byte* from, std::int64_t length) {
  for (std::int64_t i = 0; i < length; i += bytes) {
    LanesOf<std::uint8_t, bytes> levels;
    std::memcpy(&levels, from + i, bytes);
    levels ^= kSignBit;
    std::memcpy(to + i, &levels, bytes);
  }
}

template <int lanes>
HYPS_INLINE void copy_window(const WindowWalker& window, const std::byte* x, std::byte* to,
                             std::int64_t depth, int padding) {
  constexpr int kWide = lanes * sizeof(float);
  const bool has_padding = window.has_padding();
  if (has_padding) std::memset(to, padding, static_cast<std::size_t>(depth));
  window.for_each_run([&](std::int64_t at, std::int64_t from, std::int64_t length) {
    if (length % kWide == 0) return copy_flipped<kWide>(to + at, x + from, length);
    copy_flipped<ByteRows::kSlack>(to + at, x + from, length);
    if (has_padding) std::memset(to + at + length, padding, ByteRows::kSlack);
  });
}

// Calls visit<lanes>(index) for vectors that cover the length. The last may overlap the one before.
template <int lanes, typename Visit>
HYPS_INLINE void cover(std::int64_t length, const Visit& visit) {
  if constexpr (lanes > 1) {
    if (length < lanes) return cover<(lanes > 4 ? 4 : 1)>(length, visit);
  }
#pragma GCC unroll 2
  for (std::int64_t i = 0; i < length - lanes; i += lanes) visit.template operator()<lanes>(i);
  visit.template operator()<lanes>(length - lanes);
}

// As signed integers, the bits of positive floats are ordered by magnitude, and as unsigned ones
// those of negative floats. NaN comes last in both, so it reaches the scale.
template <int lanes>
class Extremes {
 public:
  template <int count>
  HYPS_INLINE void add(const float* x) {
    Signed bits{};
    std::memcpy(&bits, x, count * sizeof(float));
    high_ = bits > high_ ? bits : high_;
    const auto negative = reinterpret_cast<Unsigned>(bits);
    low_ = negative > low_ ? negative : low_;
  }

  [[nodiscard]] HYPS_INLINE cnn::RowQuantiser quantiser() const {
    std::int32_t high = 0;
    auto low = std::bit_cast<std::uint32_t>(-0.0F);
    const auto highs = std::bit_cast<std::array<std::int32_t, lanes>>(high_);
    const auto lows = std::bit_cast<std::array<std::uint32_t, lanes>>(low_);
#pragma GCC unroll 1
    for (std::size_t i = 0; i < lanes; ++i) {
      high = std::max(high, highs[i]);
      low = std::max(low, lows[i]);
    }
    return {std::bit_cast<float>(low), std::bit_cast<float>(high)};
  }

 private:
  using Signed = LanesOf<std::int32_t, lanes>;
  using Unsigned = LanesOf<std::uint32_t, lanes>;
  Signed high_{};
  Unsigned low_{};
};

template <int lanes>
HYPS_INLINE void store_low_bytes(std::byte* to, VectorOf<lanes> sums) {
  const auto all = reinterpret_cast<LanesOf<std::uint8_t, lanes * sizeof(float)>>(sums);
  if constexpr (lanes == 16) {
    const auto words = reinterpret_cast<LanesOf<std::uint32_t, lanes>>(sums);
    const auto low = __builtin_convertvector(words, LanesOf<std::uint8_t, lanes>);
    std::memcpy(to, &low, lanes);
  } else if constexpr (lanes == 8) {
    const auto low = __builtin_shufflevector(all, all, 0, 4, 8, 12, 16, 20, 24, 28);
    std::memcpy(to, &low, lanes);
  } else if constexpr (lanes == 4) {
    const auto low =
        __builtin_shufflevector(all, all, 0, 4, 8, 12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);
    std::memcpy(to, &low, lanes);
  } else {
    std::memcpy(to, &all, 1);
  }
}

// `lowest` is the level at which the window's range begins.
template <int lanes>
HYPS_INLINE RowScale round_window(const WindowWalker& window, const float* x, std::byte* to,
                                  std::int64_t depth, int lowest) {
  Extremes<lanes> extremes;
  window.for_each_run([&](std::int64_t /*at*/, std::int64_t from, std::int64_t length) {
    cover<lanes>(length,
                 [&]<int count>(std::int64_t i) { extremes.template add<count>(x + from + i); });
  });
  const cnn::RowQuantiser quantiser = extremes.quantiser();
  const RowScale scale{quantiser.zero_point() + lowest, quantiser.scale};
  if (window.has_padding()) std::memset(to, scale.zero_point, static_cast<std::size_t>(depth));
  const float inverse = quantiser.inverse;
  const float offset = quantiser.offset + static_cast<float>(lowest);
  window.for_each_run([=](std::int64_t at, std::int64_t from, std::int64_t length) {
    cover<lanes>(length, [=]<int count>(std::int64_t i) {
      store_low_bytes<count>(to + at + i, load<count>(x + from + i) * inverse + offset);
    });
  });
  return scale;
}

// write<lanes>(window, map, row of `to`, depth, scale) handles one window.
template <typename Write>
Windows windows_by(ConvolutionForm form, const PixelMap& x, const Write& write) {
  form.x_stride = x.stride;
  const std::int64_t depth = form.kernel.height * form.kernel.width * form.inputs;
  const auto all = [=](const Addresses& addresses, const cnn::Range& range, const ByteRows& rows) {
    vectorised([&]<int lanes>() {
      const ByteRows to = rows;
      const std::byte* map = x.at(addresses, 0);
      WindowWalker window(form, range.begin);
      for (std::int64_t i = 0, count = range.size(); i < count; ++i, window.advance())
        write.template operator()<lanes>(window, map, to.data + i * to.stride, depth, to.scales[i]);
    });
  };
  return {form.images * form.y().height * form.y().width, depth, x.buffer, all};
}

}  // namespace

Windows level_windows(const ConvolutionForm& form, const PixelMap& x, int zero_point) {
  const int padding = zero_point - cnn::Quantiser::kLowest;
  return windows_by(form, x,
                    [=]<int lanes>(const WindowWalker& window, const std::byte* map, std::byte* to,
                                   std::int64_t depth, RowScale& /*scale*/) {
                      copy_window<lanes>(window, map, to, depth, padding);
                    });
}

Windows rounded_windows(const ConvolutionForm& form, const PixelMap& x, bool is_signed) {
  const int lowest = is_signed ? cnn::Quantiser::kLowest : 0;
  return windows_by(form, x,
                    [=]<int lanes>(const WindowWalker& window, const std::byte* map, std::byte* to,
                                   std::int64_t depth, RowScale& scale) {
                      scale = round_window<lanes>(window, reinterpret_cast<const float*>(map), to,
                                                  depth, lowest);
                    });
}

}  // namespace hyps::engine
