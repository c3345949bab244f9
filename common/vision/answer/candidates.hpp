// A detector's boxes before suppression.
#pragma once

#include <vector>

#include "common/vision/answer/detector.hpp"
#include "common/vision/answer/table.hpp"

namespace hyps::answer {

struct Candidate {
  int id = 0;
  double score = 0;
  Box box = {};                    // In pixels of the network's input.
  std::vector<double> extra = {};  // Keypoints, mask weights or an angle, depending on the task.
};

inline constexpr double kMaxClassId = 1e6;
inline constexpr std::int64_t kUsualQueries = 300;  // Rows of RT-DETR and of final YOLO outputs.
inline constexpr double kScoreSlack = 0.01;  // Quantisation moves a score slightly past 0 or 1.

struct Outputs {
  const Table& table;
  std::vector<const float*> values;  // For each output that the table reads.
  double width = 0;                  // of the network's input, in pixels
  double height = 0;
};

// The boxes of at least the detector's score. Errors: invalid, if the rows do not fit the input.
Result<std::vector<Candidate>> decode(const Detector& detector, const Outputs& outputs);

// Both fail if the values contradict the layout, and name the keys to set.
Status validate_rows(const Detector& detector, const Outputs& outputs);
Status validate_candidates(const Detector& detector, const Outputs& outputs,
                           const std::vector<Candidate>& found);

// Fast NMS: a box also yields to a better one that is itself suppressed. REQUIRES: best first.
std::vector<Candidate> suppress_oriented(const std::vector<Candidate>& candidates, double iou,
                                         double iou_across_classes, int limit);
Box enclosing(const Candidate& oriented);
OrientedBox oriented_on_image(const Candidate& oriented, const image::Placement& at);

}  // namespace hyps::answer
