// A Kalman filter for the box of an object that moves at a constant velocity in the world, so that
// it speeds up in the image as it approaches. Its noise is proportional to the box's size, so it
// works alike for near and distant objects, and in any unit of length.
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

  explicit MotionModel(const Measurement& first);

  [[nodiscard]] Box box() const;
  [[nodiscard]] MotionModel predicted(double seconds) const;
  // The negative log-likelihood of a box, up to a constant. REQUIRES: this is from predicted().
  [[nodiscard]] double cost(const Measurement& box) const;
  void correct(const Measurement& box);
  // The object is known to be at rest.
  void stop();

 private:
  // The variances of a value and of its rate per second.
  struct Uncertainty {
    double value = 0;
    double covariance = 0;
    double rate = 0;
    void predict(double seconds, double rate_noise);
    // Returns the shares of an error that go to the value and to the rate.
    std::pair<double, double> correct(double noise);
  };

  Measurement state_;
  Point velocity_{};
  double growth_ = 0;     // The relative growth of the box's sides per second.
  Uncertainty position_;  // For both axes, in units of the box's size.
  Uncertainty scale_;     // For the logarithms of both sides.
  // predicted() derives these, so that cost() is cheap.
  Point inverse_variance_{};
  double base_cost_ = 0;
};

}  // namespace hyps::tracking
