// From candidates to detections: the classes wanted, suppression, and the picture as it was sent.
#include <algorithm>
#include <cmath>
#include <set>
#include <tuple>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::answer {
namespace {

// Enough for any picture, and what suppression compares pair by pair.
std::size_t max_candidates(const Detector& detector) {
  return static_cast<std::size_t>(std::max(2000, 10 * detector.max_detections));
}

// Scores and class numbers may be integers.
cnn::Tensor as_floats(const cnn::Tensor& tensor) {
  if (tensor.type == cnn::DType::f32) return tensor;
  return cnn::ops::with_element(tensor.type, [&tensor](auto element) {
    const auto values = tensor.values<decltype(element)>();
    return cnn::Tensor::floats(tensor.shape, std::vector<float>(values.begin(), values.end()));
  });
}

Result<std::vector<Candidate>> candidates_of(const Detector& detector, const Table& table,
                                             std::vector<cnn::Tensor> tensors,
                                             const image::Placement& placement) {
  Outputs outputs{table, {}, placement.input_width, placement.input_height};
  for (cnn::Tensor& tensor : tensors) {
    tensor = as_floats(tensor);
    outputs.values.push_back(tensor.f32().data());
  }
  HYPS_TRY(auto found, decode(detector, outputs));
  if (!detector.validates) return found;
  HYPS_CHECK(validate_rows(detector, outputs));
  HYPS_CHECK(validate_candidates(detector, outputs, found));
  for (Candidate& box : found) box.score = std::min(box.score, 1.0);
  return found;
}

bool is_box(const Candidate& box) {
  return std::isfinite(box.x1) && std::isfinite(box.y1) && std::isfinite(box.x2) &&
         std::isfinite(box.y2) && box.x1 < box.x2 && box.y1 < box.y2 &&
         std::all_of(box.extra.begin(), box.extra.end(), [](double x) { return std::isfinite(x); });
}

// Of boxes of a class that overlap the best stays. REQUIRES: best first.
std::vector<Candidate> suppressed(const std::vector<Candidate>& candidates, double iou,
                                  double iou_across_classes, int limit) {
  std::vector<Candidate> kept;
  for (const Candidate& box : candidates) {
    if (std::ssize(kept) == limit) break;
    const bool is_hidden = std::any_of(kept.begin(), kept.end(), [&](const Candidate& better) {
      if (better.id == box.id) return overlap(better, box) > iou;
      return iou_across_classes < 1 && overlap(better, box) > iou_across_classes;
    });
    if (!is_hidden) kept.push_back(box);
  }
  return kept;
}

Detection on_picture(const Candidate& box, const image::Placement& at) {
  const auto x = [&at](double value) {
    return std::clamp((value - at.left) * at.across, 0.0, static_cast<double>(at.width));
  };
  const auto y = [&at](double value) {
    return std::clamp((value - at.top) * at.down, 0.0, static_cast<double>(at.height));
  };
  return {box.id, box.score, x(box.x1), y(box.y1), x(box.x2), y(box.y2)};
}

Detection detection_of(const Candidate& box, const Detector& detector,
                       const std::vector<cnn::Tensor>& tensors, const image::Placement& at) {
  Detection detection = on_picture(detector.task == Task::obb ? enclosing(box) : box, at);
  if (detector.task == Task::obb) {
    detection.oriented = oriented_on_image(box, at);
  } else if (detector.task == Task::segment) {
    detection.mask = instance_mask(tensors[1], box.extra, {box.x1, box.y1, box.x2, box.y2}, at);
  } else if (detector.task == Task::pose) {
    const double x = detector.fractions ? at.input_width : 1;
    const double y = detector.fractions ? at.input_height : 1;
    const int values = detector.keypoints.values;
    for (auto point = box.extra.begin(); point != box.extra.end(); point += values) {
      const Detection placed = on_picture({.x1 = point[0] * x, .y1 = point[1] * y}, at);
      detection.keypoints.push_back({placed.x1, placed.y1});
      if (values == 3) detection.keypoints.back().push_back(point[2]);
    }
  }
  return detection;
}

}  // namespace

Candidate around(int id, double score, double x, double y, double width, double height) {
  return {id, score, x - width / 2, y - height / 2, x + width / 2, y + height / 2};
}

Result<std::vector<Detection>> detect(const Detector& detector,
                                      const std::vector<cnn::Value>& outputs,
                                      const std::vector<cnn::Tensor>& tensors,
                                      const std::vector<std::string>& labels,
                                      const image::Placement& placement) {
  HYPS_TRY(const Table table, table_of(detector, outputs));
  HYPS_TRY(auto found, candidates_of(detector, table, tensors, placement));
  const std::set<int> wanted = ids_of(detector.classes, labels);
  std::erase_if(found, [&](const Candidate& box) {
    return !is_box(box) || (!detector.classes.empty() && !wanted.contains(box.id));
  });
  std::stable_sort(found.begin(), found.end(),
                   [](const Candidate& a, const Candidate& b) { return a.score > b.score; });
  found.resize(std::min(found.size(), max_candidates(detector)));
  const double iou = detector.family == Family::finished ? 1 : detector.iou;
  std::vector<Detection> detections;
  const auto suppress = detector.task == Task::obb ? suppress_oriented : suppressed;
  found = suppress(found, iou, detector.iou_across_classes, detector.max_detections);
  for (const Candidate& box : found) {
    detections.push_back(detection_of(box, detector, tensors, placement));
    const Detection& last = detections.back();
    // It lies beside the picture, on its padding.
    if (last.x1 >= last.x2 || last.y1 >= last.y2) detections.pop_back();
  }
  return detections;
}

}  // namespace hyps::answer
