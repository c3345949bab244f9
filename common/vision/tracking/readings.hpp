// The results of second models for one tracked object, which are the `then` of its detections. A
// pure core; see README.md.
#pragma once

#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

class Readings {
 public:
  // Takes a detection's `then`, and its result's `crops`. REQUIRES: `box` has an area.
  void add(const SecondResults& then, const Box& box, double score,
           const std::map<std::string, CropCounts>& crops, double time_s);
  // The best result of each model, moved to where the object is now.
  [[nodiscard]] SecondResults best(const Box& box) const;
  // Their summaries. It is empty if none has any.
  [[nodiscard]] std::string words() const;
  // Whether an object with this box needs no crop now.
  [[nodiscard]] bool suffice(const Box& box, double time_s) const;
  // Keeps the results, but asks for more.
  void renew() { complete_ = frames_ = 0; }

 private:
  struct Candidate {
    double votes = 0;   // The sum of the weights of all results with this summary.
    double weight = 0;  // The highest of them, which belongs to the next two.
    ImageResult result;
    Box box;
  };
  using Candidates = std::map<std::string, Candidate>;  // By summary.

  static const Candidates::value_type& winner_of(const Candidates& candidates);

  std::map<std::string, Candidates> models_;
  int frames_ = 0;
  int complete_ = 0;  // The frames that left no model without a result.
  double largest_area_ = 0;
  double latest_s_ = 0;
};

}  // namespace hyps::tracking
