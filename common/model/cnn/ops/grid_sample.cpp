// GridSample: the output's pixels are taken from the places that a grid names, from -1 to 1 across
// the input. Nearest, linear or cubic, since opset 16; volumes and today's names of the modes since
// opset 20.
#include <algorithm>
#include <array>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/resize_mix.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

enum class Sampling { nearest, linear, cubic };
enum class Outside { zeros, border, reflection };

struct SamplingSettings {
  Sampling mode = Sampling::linear;
  Outside outside = Outside::zeros;
  bool corners = false;  // -1 and 1 are the centres of the outermost pixels, not their edges
};

Result<SamplingSettings> sampling_of(const NodeContext& context) {
  const bool first_names = context.opset < 20;
  const char* linear = first_names ? "bilinear" : "linear";
  const char* cubic = first_names ? "bicubic" : "cubic";
  const std::string mode = context.text("mode", linear);
  const std::string outside = context.text("padding_mode", "zeros");
  SamplingSettings settings;
  settings.corners = context.integer("align_corners", 0) != 0;
  if (mode == "nearest") {
    settings.mode = Sampling::nearest;
  } else if (mode == cubic) {
    settings.mode = Sampling::cubic;
  } else if (mode != linear) {
    return context.error("mode '" + mode + "' is not one of nearest, " + linear + ", " + cubic);
  }
  if (outside == "border") {
    settings.outside = Outside::border;
  } else if (outside == "reflection") {
    settings.outside = Outside::reflection;
  } else if (outside != "zeros") {
    return context.error("padding_mode '" + outside + "' is not one of zeros, border, reflection");
  }
  return settings;
}

Values infer_sampled(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  HYPS_CHECK(sampling_of(context));
  HYPS_CHECK(check_rank(context, 0, 4, context.opset < 20 ? 4 : 5));
  HYPS_CHECK(check_filled(context));
  const Shape& x = context.shape(0);
  const Shape& grid = context.shape(1);
  const auto axes = static_cast<std::int64_t>(x.size()) - 2;
  if (grid.size() != x.size() || grid[0] != x[0] || grid.back() != axes) {
    return context.error("a grid of shape " + to_string(grid) + " does not fit an input of " +
                         to_string(x));
  }
  Shape shape{x[0], x[1]};
  shape.insert(shape.end(), grid.begin() + 1, grid.end() - 1);
  return one_map(context, std::move(shape));
}

// Folded back at both ends as often as it takes.
double reflected(double at, double low, double high) {
  const double span = high - low;
  if (span <= 0) return low;
  const double folded = std::fmod(std::fabs(at - low), 2 * span);
  return low + std::min(folded, 2 * span - folded);
}

// The pixels of one axis that a place is mixed from; -1: a zero outside.
struct SampleTaps {
  std::array<std::int64_t, 4> at{};
  std::array<double, 4> weights{};
  std::size_t count = 1;
};

class SampledAxis {
 public:
  SampledAxis(const SamplingSettings& settings, std::int64_t extent)
      : settings_(settings),
        extent_(extent),
        low_(settings.corners ? 0 : -0.5),
        high_(static_cast<double>(extent) - (settings.corners ? 1 : 0.5)) {}

  [[nodiscard]] SampleTaps taps(float place) const {
    const auto extent = static_cast<double>(extent_);
    const double part = (static_cast<double>(place) + 1) / 2;
    double at = settings_.corners ? part * (extent - 1) : part * extent - 0.5;
    if (!std::isfinite(at)) at = -4;  // nowhere; an index must exist
    if (settings_.mode == Sampling::nearest) at = std::nearbyint(at);
    if (at < low_ || at > high_) at = inside(at);
    // Beyond a few neighbours all places outside are alike.
    at = std::clamp(at, -4.0, extent + 4);
    return around(at);
  }

 private:
  [[nodiscard]] double inside(double at) const {
    if (settings_.outside == Outside::border)
      return std::clamp(at, 0.0, static_cast<double>(extent_ - 1));
    if (settings_.outside == Outside::reflection) return reflected(at, low_, high_);
    return at;
  }

  [[nodiscard]] std::int64_t pixel(std::int64_t at) const {
    if (at >= 0 && at < extent_) return at;
    if (settings_.outside == Outside::zeros) return -1;
    const double within = settings_.outside == Outside::border
                              ? static_cast<double>(at)
                              : reflected(static_cast<double>(at), low_, high_);
    return std::clamp<std::int64_t>(static_cast<std::int64_t>(within), 0, extent_ - 1);
  }

  [[nodiscard]] SampleTaps around(double at) const {
    const double below = std::floor(at);
    const double behind = at - below;
    auto first = static_cast<std::int64_t>(below);
    SampleTaps taps;
    if (settings_.mode == Sampling::nearest) {
      taps.weights[0] = 1;
    } else if (settings_.mode == Sampling::linear) {
      taps.count = 2;
      taps.weights = {1 - behind, behind};
    } else {
      taps.count = 4;
      taps.weights = cubic_weights(-0.75, behind);
      --first;
    }
    for (std::size_t i = 0; i < taps.count; ++i) {
      taps.at[i] = pixel(first + static_cast<std::int64_t>(i));
    }
    return taps;
  }

  SamplingSettings settings_;
  std::int64_t extent_;
  double low_;  // what lies inside
  double high_;
};

// The places of one image's output are looked up in the grid, the last axis of the input first.
using Place = std::array<SampleTaps, 3>;

Place place_of(const std::vector<SampledAxis>& axes, const float* grid) {
  Place place;  // of axes that the input has not: the one pixel there is
  for (SampleTaps& taps : place) taps.weights[0] = 1;
  for (std::size_t i = 0; i < axes.size(); ++i) {
    place[place.size() - 1 - i] = axes[axes.size() - 1 - i].taps(grid[i]);
  }
  return place;
}

double sample(const float* plane, const Place& place, std::int64_t height, std::int64_t width) {
  double sum = 0;
  for (std::size_t z = 0; z < place[0].count; ++z) {
    for (std::size_t y = 0; y < place[1].count; ++y) {
      for (std::size_t x = 0; x < place[2].count; ++x) {
        if (std::min({place[0].at[z], place[1].at[y], place[2].at[x]}) < 0) continue;
        const double weight = place[0].weights[z] * place[1].weights[y] * place[2].weights[x];
        const std::int64_t row = place[0].at[z] * height + place[1].at[y];
        sum += weight * static_cast<double>(plane[row * width + place[2].at[x]]);
      }
    }
  }
  return sum;
}

std::vector<Tensor> sample_grid(const NodeContext& context, const Operands& inputs) {
  const SamplingSettings settings = sampling_of(context).value();
  const Shape& x = context.shape(0);
  const Shape& shape = context.outputs[0].shape;
  std::vector<SampledAxis> axes;
  for (std::size_t i = 2; i < x.size(); ++i) axes.emplace_back(settings, x[i]);
  const std::int64_t width = x.back();
  const std::int64_t height = x[x.size() - 2];
  const std::int64_t plane = extent_product(x, 2, x.size());
  const std::int64_t places = extent_product(shape, 2, shape.size());
  const auto step = static_cast<std::int64_t>(axes.size());
  std::vector<float> y(static_cast<std::size_t>(element_count(shape)));
  for (std::int64_t n = 0; n < x[0]; ++n) {
    for (std::int64_t i = 0; i < places; ++i) {
      const Place place = place_of(axes, inputs[1]->f32().data() + (n * places + i) * step);
      for (std::int64_t c = n * x[1]; c < (n + 1) * x[1]; ++c) {
        y[static_cast<std::size_t>(c * places + i)] =
            static_cast<float>(sample(inputs[0]->f32().data() + c * plane, place, height, width));
      }
    }
  }
  return {Tensor::floats(shape, std::move(y))};
}

std::int64_t sample_flops(const NodeContext& context) {
  constexpr std::array<std::int64_t, 3> taps{1, 2, 4};
  const auto mode = static_cast<std::size_t>(sampling_of(context).value().mode);
  std::int64_t flops = capped_product({2, output_elements(context)});
  for (std::size_t i = 2; i < context.shape(0).size(); ++i) {
    flops = capped_product({flops, taps[mode]});
  }
  return flops;
}

std::optional<NodeSlice> slice_sampled(const NodeContext& context, int axis, Range range) {
  auto slice = slice_channels(context, axis, range);
  if (slice && axis == 0) slice->inputs[1] = {0, range};
  return slice;
}

}  // namespace

Operator grid_sample() {
  using enum AttributeKind;
  return {.type = "GridSample",
          .opset_min = 16,
          .forms = {{.inputs = {2, 2},
                     .attributes = {{"align_corners", integer},
                                    {"mode", text},
                                    {"padding_mode", text}}}},
          .outputs = infer_sampled,
          .flops = sample_flops,
          .reference = sample_grid,
          .slice = slice_sampled};
}

}  // namespace hyps::cnn::ops
