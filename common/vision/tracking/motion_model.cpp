#include "common/vision/tracking/motion_model.hpp"

#include <algorithm>

namespace hyps::tracking {
namespace {

// Variances of a detector's errors, and their growth per second.
constexpr double kPositionNoise = 0.02;
constexpr double kShapeNoise = 0.015;
constexpr double kAcceleration = 0.2;
constexpr double kShapeDrift = 0.05;
// Limbs and partial occlusion change a box's width more than its height.
constexpr double kWidthWeight = 0.4;
// An object that enters the image changes its shape abruptly.
constexpr double kMaxShapeCost = 5;

double square(double value) { return value * value; }

}  // namespace

MotionModel MotionModel::predicted(double seconds) const {
  MotionModel next = *this;
  next.state_.centre.x += velocity_.x * seconds;
  next.state_.centre.y += velocity_.y * seconds;
  const double noise = kAcceleration * seconds;
  next.position_variance_ +=
      seconds * (2 * covariance_ + seconds * (velocity_variance_ + noise / 3));
  next.covariance_ += seconds * (velocity_variance_ + noise / 2);
  next.velocity_variance_ += noise;
  next.shape_variance_ += kShapeDrift * seconds;
  const double variance = next.position_variance_ + kPositionNoise;
  next.inverse_variance_ = 1 / (variance * std::exp(state_.log_width + state_.log_height));
  next.base_cost_ = std::log(variance);
  return next;
}

Box MotionModel::box() const {
  return box_around(state_.centre, std::exp(state_.log_width), std::exp(state_.log_height));
}

double MotionModel::cost(const Measurement& box) const {
  const double offset =
      square(box.centre.x - state_.centre.x) + square(box.centre.y - state_.centre.y);
  const double shape = kWidthWeight * square(box.log_width - state_.log_width) +
                       square(box.log_height - state_.log_height);
  return base_cost_ + offset * inverse_variance_ / 2 +
         std::min(shape / (shape_variance_ + kShapeNoise) / 2, kMaxShapeCost);
}

void MotionModel::correct(const Measurement& box) {
  const double position_gain = position_variance_ / (position_variance_ + kPositionNoise);
  const double velocity_gain = covariance_ / (position_variance_ + kPositionNoise);
  for (const auto axis : {&Point::x, &Point::y}) {
    const double error = box.centre.*axis - state_.centre.*axis;
    state_.centre.*axis += position_gain * error;
    velocity_.*axis += velocity_gain * error;
  }
  velocity_variance_ -= velocity_gain * covariance_;
  covariance_ *= 1 - position_gain;
  position_variance_ *= 1 - position_gain;

  const double shape_gain = shape_variance_ / (shape_variance_ + kShapeNoise);
  state_.log_width += shape_gain * (box.log_width - state_.log_width);
  state_.log_height += shape_gain * (box.log_height - state_.log_height);
  shape_variance_ *= 1 - shape_gain;
}

void MotionModel::stop() {
  constexpr double kRestingVariance = 0.1;
  velocity_ = {};
  covariance_ = 0;
  velocity_variance_ = kRestingVariance;
}

}  // namespace hyps::tracking
