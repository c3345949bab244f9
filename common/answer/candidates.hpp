// What a detector's outputs say, box by box, before suppression. One source a family of layouts.
#pragma once

#include <vector>

#include "common/answer/detector.hpp"

namespace hyps::answer {

struct Candidate {
  int id = 0;
  double score = 0;
  double x1 = 0;  // corners, in pixels of the network's input
  double y1 = 0;
  double x2 = 0;
  double y2 = 0;
  std::vector<double> extra = {};  // Keypoints, mask weights or an angle, depending on the task.
};

inline constexpr double kMaxClassId = 1e6;
inline constexpr std::int64_t kUsualQueries = 300;  // Rows of RT-DETR and of final YOLO outputs.
inline constexpr double kScoreSlack = 0.01;  // Quantisation moves a score slightly past 0 or 1.

// Negative scores pass too, so that detect() can report them.
inline bool is_candidate(const Detector& detector, double score) {
  return score >= detector.score || (detector.validates && score < -kScoreSlack);
}

// The number of values in Candidate::extra. They are the last columns of a row.
std::int64_t extra_columns(const Detector& detector, const std::vector<cnn::Value>& outputs);
// The index of the float32 output with this name, or -1.
int output_named(const std::vector<cnn::Value>& outputs, const std::string& name);
// Numbers of any type, as classes come.
double value_at(const cnn::Tensor& tensor, std::int64_t i);

struct Outputs {
  const std::vector<cnn::Value>& values;
  const std::vector<cnn::Tensor>& tensors;  // as many
  double width = 0;                         // of the network's input, in pixels
  double height = 0;
};

// Those of at least the detector's score. REQUIRES: classes_of() took the values.
using Candidates = Result<std::vector<Candidate>>;
Candidates read_rows(const Detector& detector, const Outputs& outputs);   // yolov5, yolov8, yolox
Candidates read_grids(const Detector& detector, const Outputs& outputs);  // yolov2, yolov3
Candidates read_ssd(const Detector& detector, const Outputs& outputs);    // ssd
Candidates read_finished(const Detector& detector, const Outputs& outputs);  // finished
Candidates read_queries(const Detector& detector, const Outputs& outputs);   // rtdetr, detr
Candidates read_yunet(const Detector& detector, const Outputs& outputs);

// Fast NMS: a box also yields to a better one that is itself suppressed. REQUIRES: best first.
std::vector<Candidate> suppress_oriented(const std::vector<Candidate>& candidates, double iou,
                                         double iou_across_classes);
Candidate enclosing(const Candidate& box);
OrientedBox oriented_on_image(const Candidate& box, const image::Placement& at);

Candidate around(int id, double score, double x, double y, double width, double height);
// A box as the detector's keys `box` and `unit` say.
Candidate boxed(const Detector& detector, const Outputs& outputs, int id, double score,
                const float* four);

// Rows of boxes in one output: N x columns, whichever of the two comes first.
struct Rows {
  std::int64_t count = 0;
  std::int64_t columns = 0;
  std::int64_t row_step = 0;
  std::int64_t column_step = 0;
};
// Of 1 x N x columns or N x columns; yolov8 has its columns first, and fewer of them than rows.
// columns 0: something else.
Rows rows_of(Detector::Layout layout, const cnn::Shape& shape);

// A grid of anchors x columns at each cell: 1 x AC x H x W, 1 x H x W x AC or 1 x A x H x W x C.
struct Grid {
  std::int64_t height = 0;
  std::int64_t width = 0;
  std::int64_t anchors = 0;
  std::int64_t columns = 0;
  std::int64_t row_step = 0;
  std::int64_t cell_step = 0;
  std::int64_t anchor_step = 0;
  std::int64_t column_step = 0;
};
// columns 0: something else.
Grid grid_of(const cnn::Shape& shape, std::size_t anchors);

// Numbers of the outputs that hold boxes, scores and classes, by their names and shapes; -1: none.
struct Parts {
  int boxes = -1;
  int scores = -1;
  int classes = -1;
};
Parts parts_of(const std::vector<cnn::Value>& outputs);
Parts query_parts(const std::vector<cnn::Value>& outputs);

}  // namespace hyps::answer
