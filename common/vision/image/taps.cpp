#include "common/vision/image/taps.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

#include "common/vision/types/portable_math.hpp"

namespace hyps::image {
namespace {

constexpr std::int32_t kWholePixel = 1 << kInterpolationBits;

double ratio_of(std::int64_t a, std::int64_t b) {
  return static_cast<double>(a) / static_cast<double>(b);
}

// Pillow adds up its steps, and their rounding errors decide between two equally near pixels.
std::vector<Taps> nearest_taps(const Axis& axis) {
  const double step = ratio_of(axis.source, axis.target);
  std::vector<Taps> all;
  double position = step / 2;
  for (std::int64_t i = 0; i < axis.first + axis.count; ++i, position += step) {
    if (i < axis.first) continue;
    all.push_back({std::min(static_cast<std::int64_t>(position), axis.source - 1), {kWholePixel}});
  }
  return all;
}

// A pixel whose weight is zero is left out, so that its row need not be read.
Taps opencv_taps(const Axis& axis, std::int64_t i, Direction direction) {
  const double step = 1 / ratio_of(axis.target, axis.source);
  auto position = static_cast<float>((static_cast<double>(i) + 0.5) * step - 0.5);
  if (direction == Direction::horizontal) {
    position = std::clamp(position, 0.0F, static_cast<float>(axis.source - 1));
  }
  const auto first = static_cast<std::int64_t>(std::floor(position));
  const float fraction = position - static_cast<float>(first);
  const auto before = static_cast<std::int32_t>(std::lrint((1 - fraction) * kWholePixel));
  const auto after = static_cast<std::int32_t>(std::lrint(fraction * kWholePixel));
  if (after == 0) return {first, {before}};
  if (before == 0) return {first + 1, {after}};
  return {first, {before, after}};
}

std::int64_t floor_divide(std::int64_t a, std::int64_t b) {
  return a >= 0 ? a / b : -((-a + b - 1) / b);
}

// Positions in units of 1 / (2 * target) source pixels are whole numbers: target pixel i is centred
// at (2i + 1) * source, source pixel x at (2x + 1) * target, and the triangle reaches
// 2 * max(source, target) to both sides. Stored models depend on these exact weights.
Taps bilinear_taps(const Axis& axis, std::int64_t i) {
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
    taps.weights.push_back(
        static_cast<std::int32_t>(((distance << kConvolutionBits) + sum / 2) / sum));
  }
  return taps;
}

double box_at(double x) { return x > -0.5 && x <= 0.5 ? 1 : 0; }

// Pillow has the window's two constants in single precision.
double hamming_at(double x) {
  if (std::abs(x) >= 1) return 0;
  if (x == 0) return 1;
  const double angle = std::numbers::pi * x;
  return portable::sin(angle) / angle * (double{0.54F} + double{0.46F} * portable::cos(angle));
}

// Keys' cubic with a = -0.5.
double bicubic_at(double x) {
  const double d = std::abs(x);
  if (d >= 2) return 0;
  return d < 1 ? (1.5 * d - 2.5) * d * d + 1 : (((d - 5) * d + 8) * d - 4) / -2;
}

// sinc(x) sinc(x / 3), with one sine, because sin 3a = sin a (3 - 4 sin^2 a).
double lanczos_at(double x) {
  if (std::abs(x) >= 3) return 0;
  if (x == 0) return 1;
  const double angle = std::numbers::pi * x / 3;
  const double sine = portable::sin(angle);
  return sine * sine * (3 - 4 * sine * sine) / (3 * angle * angle);
}

// Samples a curve that is zero beyond `radius`, and scales the samples to a sum of one.
Taps sampled_taps(const Axis& axis, std::int64_t i, double (*curve)(double), double radius) {
  const double step = ratio_of(axis.source, axis.target);
  const double widening = std::max(step, 1.0);
  const double centre = (static_cast<double>(i) + 0.5) * step;
  const auto boundary = [&](double offset) {
    const auto pixel = static_cast<std::int64_t>(std::floor(centre + offset + 0.5));
    return std::clamp<std::int64_t>(pixel, 0, axis.source);
  };
  Taps taps{boundary(-radius * widening), {}};
  std::vector<double> samples(static_cast<std::size_t>(boundary(radius * widening) - taps.first));
  auto x = static_cast<double>(taps.first);
  for (double& sample : samples) sample = curve((x++ - centre + 0.5) * (1 / widening));
  const double sum = std::accumulate(samples.begin(), samples.end(), 0.0);
  taps.weights.reserve(samples.size());
  for (const double sample : samples) {
    const double weight = sum == 0 ? 0 : sample / sum * (1 << kConvolutionBits);
    taps.weights.push_back(static_cast<std::int32_t>(weight + std::copysign(0.5, weight)));
  }
  return taps;
}

std::vector<Taps> unmirrored_taps(const Axis& axis, Filter filter, Direction direction) {
  const auto each = [&axis](const auto& taps_at, const auto&... arguments) {
    std::vector<Taps> all;
    all.reserve(static_cast<std::size_t>(axis.count));
    for (std::int64_t i = 0; i < axis.count; ++i) {
      all.push_back(taps_at(axis, axis.first + i, arguments...));
    }
    return all;
  };
  switch (filter) {
    case Filter::nearest:
      return nearest_taps(axis);
    case Filter::opencv:
      return each(opencv_taps, direction);
    case Filter::box:
      return each(sampled_taps, box_at, 0.5);
    case Filter::hamming:
      return each(sampled_taps, hamming_at, 1.0);
    case Filter::bicubic:
      return each(sampled_taps, bicubic_at, 2.0);
    case Filter::lanczos:
      return each(sampled_taps, lanczos_at, 3.0);
    case Filter::bilinear:
      break;
  }
  return each(bilinear_taps);
}

}  // namespace

std::vector<Taps> taps_of(const Axis& axis, Filter filter, Direction direction) {
  std::vector<Taps> all = unmirrored_taps(axis, filter, direction);
  if (!axis.is_mirrored) return all;
  std::ranges::reverse(all);
  for (Taps& taps : all) {
    taps.first = axis.source - taps.end();
    std::ranges::reverse(taps.weights);
  }
  return all;
}

}  // namespace hyps::image
