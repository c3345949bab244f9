// A Kalman filter for a box that moves at a constant velocity. Its noise is proportional to the
// box's size, so it works alike for near and distant objects, and in any unit of length.
#pragma once

#include "common/vision/types/geometry.hpp"

namespace hyps::tracking {

class MotionModel {
 public:
  // A box in the form that the filter compares.
  struct Measurement {
    explicit Measurement(const Box& box)
        : centre(box.centre()),
          log_width(std::log(box.width())),
          log_height(std::log(box.height())) {}
    Point centre;
    double log_width;
    double log_height;
  };

  explicit MotionModel(const Measurement& first) : state_(first) {}

  [[nodiscard]] Box box() const;
  [[nodiscard]] MotionModel predicted(double seconds) const;
  // The negative log-likelihood of a box, up to a constant. REQUIRES: this is from predicted().
  [[nodiscard]] double cost(const Measurement& box) const;
  void correct(const Measurement& box);
  // The object is known to be at rest.
  void stop();

 private:
  Measurement state_;
  Point velocity_{};
  // Both axes share these variances, in units of the box's size and of seconds.
  double position_variance_ = 0.01;
  double covariance_ = 0;
  double velocity_variance_ = 2.25;
  double shape_variance_ = 0.02;
  // predicted() derives these, so that cost() is cheap.
  double inverse_variance_ = 0;
  double base_cost_ = 0;
};

}  // namespace hyps::tracking
