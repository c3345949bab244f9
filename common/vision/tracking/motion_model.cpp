#include "common/vision/tracking/motion_model.hpp"

namespace hyps::tracking {
namespace {

// Variances of a detector's errors, of a new object's rates, and of their changes per second.
constexpr double kPositionNoise = 0.02;
constexpr double kShapeNoise = 0.015;
constexpr double kFirstVelocity = 5;
constexpr double kFirstGrowth = 0.3;
constexpr double kAcceleration = 0.2;
constexpr double kSwerving = 0.3;  // For each square of the speed in sizes per second.
constexpr double kShapeDrift = 0.05;
constexpr double kGrowthDrift = 0.05;
// Limbs and partial occlusion change a box's width more than its height.
constexpr double kWidthWeight = 0.4;
// An object that enters the image changes its shape abruptly.
constexpr double kMaxShapeCost = 20;
// The share of its distance from the camera that an object may cover in one prediction.
constexpr double kMaxApproach = 0.5;

double square(double value) { return value * value; }

// Only a change of both sides is a change of distance.
double common_change(double wider, double higher) {
  return std::clamp(0.0, std::min(wider, higher), std::max(wider, higher));
}

}  // namespace

void MotionModel::Uncertainty::predict(double seconds, double rate_noise) {
  const double noise = rate_noise * seconds;
  value += seconds * (2 * covariance + seconds * (rate + noise / 3));
  covariance += seconds * (rate + noise / 2);
  rate += noise;
}

std::pair<double, double> MotionModel::Uncertainty::correct(double noise) {
  const std::pair gains(value / (value + noise), covariance / (value + noise));
  rate -= gains.second * covariance;
  covariance *= 1 - gains.first;
  value *= 1 - gains.first;
  return gains;
}

MotionModel::MotionModel(const Measurement& first)
    : state_(first),
      position_{kPositionNoise / 2, 0, kFirstVelocity},
      scale_{kShapeNoise, 0, kFirstGrowth} {}

MotionModel MotionModel::predicted(double seconds) const {
  MotionModel next = *this;
  // The size is inversely proportional to the distance, which changes steadily.
  const double zoom = 1 / (1 - std::clamp(growth_ * seconds, -kMaxApproach, +kMaxApproach));
  for (const auto axis : {&Point::x, &Point::y}) {
    next.state_.centre.*axis += velocity_.*axis * seconds * zoom;
    next.velocity_.*axis *= zoom * zoom;
  }
  next.state_.log_width += std::log(zoom);
  next.state_.log_height += std::log(zoom);
  next.growth_ *= zoom;

  const Box expected = next.box();
  const double speed = std::hypot(next.velocity_.x, next.velocity_.y) / expected.size();
  next.position_.predict(seconds, kAcceleration + kSwerving * square(speed));
  next.scale_.predict(seconds, kGrowthDrift);
  next.scale_.value += kShapeDrift * seconds;
  const double variance = next.position_.value + kPositionNoise;
  // A box that is wider than high is usually a vehicle or an animal that moves along its length.
  next.inverse_variance_ = {1 / (variance * square(std::max(expected.width(), expected.size()))),
                            1 / (variance * square(std::min(expected.height(), expected.size())))};
  next.base_cost_ = std::log(variance);
  return next;
}

Box MotionModel::box() const {
  return box_around(state_.centre, std::exp(state_.log_width), std::exp(state_.log_height));
}

double MotionModel::cost(const Measurement& box) const {
  // A box that is larger than expected is nearer, so the same error covers more pixels.
  const double zoom =
      std::exp(common_change(box.log_width - state_.log_width, box.log_height - state_.log_height));
  const double offset = (square(box.centre.x - state_.centre.x) * inverse_variance_.x +
                         square(box.centre.y - state_.centre.y) * inverse_variance_.y) /
                        square(zoom);
  const double shape = kWidthWeight * square(box.log_width - state_.log_width) +
                       square(box.log_height - state_.log_height);
  return base_cost_ + offset / 2 +
         std::min(shape / (scale_.value + kShapeNoise) / 2, kMaxShapeCost);
}

void MotionModel::correct(const Measurement& box) {
  const auto [position_gain, velocity_gain] = position_.correct(kPositionNoise);
  for (const auto axis : {&Point::x, &Point::y}) {
    const double error = box.centre.*axis - state_.centre.*axis;
    state_.centre.*axis += position_gain * error;
    velocity_.*axis += velocity_gain * error;
  }
  const auto [shape_gain, growth_gain] = scale_.correct(kShapeNoise);
  const double wider = box.log_width - state_.log_width;
  const double higher = box.log_height - state_.log_height;
  state_.log_width += shape_gain * wider;
  state_.log_height += shape_gain * higher;
  // A side that is exactly as expected was not seen, and says nothing.
  constexpr double kExact = 1e-9;
  const double larger = std::abs(wider) < kExact    ? higher
                        : std::abs(higher) < kExact ? kWidthWeight * wider
                                                    : common_change(wider, higher);
  growth_ += growth_gain * larger;
  const double zoom = std::exp(shape_gain * larger);  // What is nearer moves faster in the image.
  velocity_ = {velocity_.x * zoom, velocity_.y * zoom};
  if (std::abs(larger) < kExact) growth_ /= 2;  // Nothing shows that it still grows.
}

void MotionModel::stop() {
  constexpr double kRestingVariance = 0.1;
  velocity_ = {};
  growth_ = position_.covariance = scale_.covariance = 0;
  position_.rate = kRestingVariance;
}

}  // namespace hyps::tracking
