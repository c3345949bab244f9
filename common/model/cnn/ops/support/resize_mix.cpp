#include "common/model/cnn/ops/support/resize_mix.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::cnn::ops {

namespace {

double half_pixel(const ResizeAxis& axis, double at) { return (at + 0.5) / axis.scale - 0.5; }

double position_of(const ResizePlan& plan, const ResizeAxis& axis, std::int64_t output) {
  const auto at = static_cast<double>(output);
  const auto last = static_cast<double>(axis.input - 1);
  const double length = axis.scale * static_cast<double>(axis.input);  // of the output, not rounded
  switch (plan.coordinates) {
    case Coordinates::half_pixel:
      return half_pixel(axis, at);
    case Coordinates::pytorch_half_pixel:
      return axis.output > 1 ? half_pixel(axis, at) : 0;
    case Coordinates::half_pixel_symmetric: {
      const double adjustment = static_cast<double>(axis.output) / length;
      const double centre = static_cast<double>(axis.input) / 2;
      return centre * (1 - adjustment) + half_pixel(axis, at);
    }
    case Coordinates::align_corners:
      return axis.output > 1 && length > 1 ? at * last / (length - 1) : 0;
    case Coordinates::asymmetric:
      return at / axis.scale;
    case Coordinates::tf_half_pixel_for_nn:
      return (at + 0.5) / axis.scale;
    case Coordinates::tf_crop_and_resize: {
      const double span = axis.crop_end - axis.crop_begin;
      if (axis.output <= 1) return (axis.crop_begin + axis.crop_end) / 2 * last;
      return axis.crop_begin * last + at * span * last / static_cast<double>(axis.output - 1);
    }
  }
  return at;
}

double rounded(Nearest nearest, double at) {
  const double below = std::floor(at);
  switch (nearest) {
    case Nearest::round_prefer_floor:
      return at - below > 0.5 ? below + 1 : below;
    case Nearest::round_prefer_ceil:
      return at - below >= 0.5 ? below + 1 : below;
    case Nearest::floor:
      return below;
    case Nearest::ceil:
      return std::ceil(at);
  }
  return below;
}

// Keys' cubic, of a neighbour nearer than 1 and of one beyond.
double near(double a, double x) { return ((a + 2) * x - (a + 3)) * x * x + 1; }
double far(double a, double x) { return ((a * x - 5 * a) * x + 8 * a) * x - 4 * a; }

// Adds neighbour `from`, or the pixel at the edge that stands for it.
void add(const ResizePlan& plan, const ResizeAxis& axis, std::int64_t from, double weight,
         Mix& mix) {
  const std::int64_t inside = std::clamp<std::int64_t>(from, 0, axis.input - 1);
  mix.from.push_back(inside);
  mix.weights.push_back(plan.exclude_outside && from != inside ? 0 : weight);
}

void make_sum_one(Mix& mix) {
  double sum = 0;
  for (const double weight : mix.weights) sum += weight;
  if (sum == 0) return;
  for (double& weight : mix.weights) weight /= sum;
}

void mix_neighbours(const ResizePlan& plan, const ResizeAxis& axis, double at, Mix& mix) {
  const double below = std::floor(at);
  const double r = at - below;
  const auto first = static_cast<std::int64_t>(below);
  if (plan.mode == Resampling::cubic) {
    const auto weights = cubic_weights(plan.cubic_a, r);
    for (std::int64_t i = 0; i < 4; ++i) {
      add(plan, axis, first - 1 + i, weights[static_cast<std::size_t>(i)], mix);
    }
  } else {
    add(plan, axis, first, 1 - r, mix);
    add(plan, axis, first + 1, r, mix);
  }
  if (plan.exclude_outside) make_sum_one(mix);
}

// The same with a filter that is as much wider as the output is smaller than the input.
void mix_widely(const ResizePlan& plan, const ResizeAxis& axis, double at, Mix& mix) {
  const bool cubic = plan.mode == Resampling::cubic;
  const auto middle = static_cast<std::int64_t>(std::floor(at));
  const auto reach = static_cast<std::int64_t>(std::ceil((cubic ? 2 : 1) / axis.scale));
  for (std::int64_t from = middle - reach; from <= middle + 1 + reach; ++from) {
    const double x = std::fabs(static_cast<double>(from) - at) * axis.scale;
    const double weight = !cubic  ? std::max(1 - x, 0.0)
                          : x < 1 ? near(plan.cubic_a, x)
                          : x < 2 ? far(plan.cubic_a, x)
                                  : 0;
    if (weight != 0) add(plan, axis, from, weight, mix);
  }
  make_sum_one(mix);
}

}  // namespace

std::array<double, 4> cubic_weights(double a, double r) {
  const double s = 1 - r;
  return {far(a, 1 + r), near(a, r), near(a, s), far(a, 1 + s)};
}

Mix mix_of(const ResizePlan& plan, const ResizeAxis& axis, std::int64_t output) {
  const auto last = static_cast<double>(axis.input - 1);
  double at = position_of(plan, axis, output);
  Mix mix;
  if (plan.coordinates == Coordinates::tf_crop_and_resize) mix.outside = !(at >= 0 && at <= last);
  const bool widely = plan.antialias && axis.scale < 1;
  // Beyond a few neighbours of the map all positions are alike; and indices must exist.
  const double margin = widely ? 4 / axis.scale : 4;
  at = std::isnan(at) ? 0 : std::clamp(at, -margin, last + margin);
  if (plan.mode == Resampling::nearest) {
    mix.from = {static_cast<std::int64_t>(std::clamp(rounded(plan.nearest, at), 0.0, last))};
    mix.weights = {1};
  } else if (widely) {
    mix_widely(plan, axis, at, mix);
  } else {
    mix_neighbours(plan, axis, at, mix);
  }
  return mix;
}

}  // namespace hyps::cnn::ops
