#include "common/vision/image/resize.hpp"

#include <algorithm>
#include <cstring>

namespace hyps::image {
namespace {

constexpr int kBits = 22;  // of a coefficient; 255 * 2^22 fits an int32
constexpr std::size_t kLanes = 4;
constexpr std::int32_t kHalf = 1 << (kBits - 1);

std::int64_t floor_divide(std::int64_t a, std::int64_t b) {
  return a >= 0 ? a / b : -((-a + b - 1) / b);
}

// Positions in units of 1 / (2 * target) source pixels are whole numbers: target pixel i is centred
// at (2i + 1) * source, source pixel x at (2x + 1) * target, and the triangle reaches
// 2 * max(source, target) to both sides.
Taps taps_of(const Axis& axis, std::int64_t i) {
  const std::int64_t reach = 2 * std::max(axis.source, axis.target);
  const std::int64_t centre = (2 * i + 1) * axis.source;
  const std::int64_t step = 2 * axis.target;
  const std::int64_t low = floor_divide(centre - reach - axis.target, step) + 1;
  const std::int64_t high = floor_divide(centre + reach - axis.target - 1, step);
  Taps taps;
  taps.first = std::max<std::int64_t>(low, 0);
  std::vector<std::int64_t> distances;
  std::int64_t sum = 0;
  for (std::int64_t x = taps.first; x <= std::min(high, axis.source - 1); ++x) {
    const std::int64_t offset = (2 * x + 1) * axis.target - centre;
    distances.push_back(reach - (offset < 0 ? -offset : offset));
    sum += distances.back();
  }
  for (const std::int64_t distance : distances) {
    taps.weights.push_back(static_cast<std::int32_t>(((distance << kBits) + sum / 2) / sum));
  }
  return taps;
}

std::int64_t end_of(const Taps& taps) {
  return taps.first + static_cast<std::int64_t>(taps.weights.size());
}

std::vector<Taps> taps_of(const Axis& axis) {
  std::vector<Taps> all;
  for (std::int64_t i = 0; i < axis.count; ++i) all.push_back(taps_of(axis, axis.first + i));
  return all;
}

std::uint8_t rounded(std::int32_t sum) {
  return static_cast<std::uint8_t>(std::clamp(sum >> kBits, 0, 255));
}

// Compiles `body` for AVX2 too, because SSE2 cannot multiply 32-bit integers.
#if defined(__x86_64__)
template <typename Body>
[[gnu::target("avx2"), gnu::flatten]] void run_with_avx2(const Body& body) {
  body();
}
#endif
template <typename Body>
void vectorised(const Body& body) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return run_with_avx2(body);
#endif
  body();
}

// One pixel is one vector. Lanes beyond its channels hold the next pixel, and are overwritten.
using Lanes [[gnu::vector_size(kLanes * sizeof(std::int32_t))]] = std::int32_t;

template <std::size_t taps>
void filter_pixels(const std::int32_t* source, const Filter& filter, std::size_t channels,
                   std::int32_t* sums) {
  const std::size_t count = taps == 0 ? filter.taps : taps;
  if constexpr (taps > 0) channels = 3;
  const std::int32_t* weights = filter.weights.data();
  for (const std::size_t first : filter.firsts) {
    const std::int32_t* window = source + first * channels;
    Lanes sum = Lanes{} + kHalf;
    for (std::size_t k = 0; k < count; ++k) {
      Lanes pixel;
      std::memcpy(&pixel, window + k * channels, sizeof(pixel));
      sum += pixel * weights[k];
    }
    std::memcpy(sums, &sum, sizeof(sum));
    weights += count;
    sums += channels;
  }
}

// Unrolls the loop over the taps for colour images, unless the taps are many.
template <std::size_t taps = 8>
void filter_row(const std::int32_t* source, const Filter& filter, std::size_t channels,
                std::int32_t* sums) {
  if constexpr (taps > 0) {
    if (filter.taps != taps || channels != 3)
      return filter_row<taps - 1>(source, filter, channels, sums);
  }
  filter_pixels<taps>(source, filter, channels, sums);
}

Filter filter_of(const std::vector<Taps>& columns) {
  Filter filter;
  for (const Taps& taps : columns) filter.taps = std::max(filter.taps, taps.weights.size());
  for (const Taps& taps : columns) {
    filter.firsts.push_back(static_cast<std::size_t>(taps.first - columns.front().first));
    filter.weights.insert(filter.weights.end(), taps.weights.begin(), taps.weights.end());
    filter.weights.resize(filter.firsts.size() * filter.taps);
  }
  if (!columns.empty()) filter.source = {columns.front().first, end_of(columns.back())};
  return filter;
}

}  // namespace

Resizer::Resizer(const Axis& x, const Axis& y, int channels, First order)
    : order_(order),
      columns_(filter_of(taps_of(x))),
      rows_(taps_of(y)),
      stride_(static_cast<std::size_t>((order == First::vertical ? x.source : x.count) * channels)),
      most_held_(0),
      result_{static_cast<int>(x.count), static_cast<int>(y.count), channels, {}} {
  for (const Taps& taps : rows_) most_held_ = std::max(most_held_, taps.weights.size());
}

std::int64_t Resizer::held_bytes() const {
  return static_cast<std::int64_t>((most_held_ + 1) * stride_ +
                                   (sums_size() + widened_size()) * sizeof(std::int32_t));
}

// Both leave room for the last pixel's vector, and the widened row for taps of weight zero.
std::size_t Resizer::sums_size() const { return std::max(stride_, line()) + kLanes; }

std::size_t Resizer::widened_size() const {
  const auto pixels = static_cast<std::size_t>(columns_.source.second - columns_.source.first);
  return (pixels + columns_.taps) * static_cast<std::size_t>(result_.channels) + kLanes;
}

void Resizer::resize_row(const std::uint8_t* source, std::uint8_t* target) {
  const auto [begin, end] = columns_.source;
  const std::uint8_t* first = source + begin * result_.channels;
  const std::uint8_t* last = source + end * result_.channels;
  vectorised([&] {
    std::copy(first, last, widened_.data());
    filter_row(widened_.data(), columns_, static_cast<std::size_t>(result_.channels), sums_.data());
    std::transform(sums_.data(), sums_.data() + line(), target, rounded);
  });
}

std::uint8_t* Resizer::held_row(std::int64_t source) {
  return held_.data() + static_cast<std::size_t>(source) % most_held_ * stride_;
}

void Resizer::add(const std::uint8_t* row) {
  if (added_ == 0) {
    held_.resize(most_held_ * stride_);
    sums_.resize(sums_size());
    widened_.resize(widened_size());
    between_.resize(stride_);
    result_.data.resize(line() * rows_.size());
  }
  const std::int64_t source = added_++;
  // Both ends of what the rows of the result need only grow.
  if (finished_ == rows_.size() || source < rows_[finished_].first) return;
  if (order_ == First::vertical) {
    std::copy_n(row, stride_, held_row(source));
  } else {
    resize_row(row, held_row(source));
  }
  while (finished_ < rows_.size() && end_of(rows_[finished_]) <= added_) finish_row();
}

void Resizer::finish_row() {
  const Taps& taps = rows_[finished_];
  std::uint8_t* target = result_.data.data() + finished_++ * line();
  vectorised([&, sums = sums_.data(), size = stride_] {
    std::fill_n(sums, size, kHalf);
    for (std::size_t k = 0; k < taps.weights.size(); ++k) {
      const std::uint8_t* row = held_row(taps.first + static_cast<std::int64_t>(k));
      const std::int32_t weight = taps.weights[k];
      for (std::size_t i = 0; i < size; ++i) sums[i] += weight * row[i];
    }
    std::transform(sums, sums + size, order_ == First::horizontal ? target : between_.data(),
                   rounded);
  });
  if (order_ == First::vertical) resize_row(between_.data(), target);
}

}  // namespace hyps::image
