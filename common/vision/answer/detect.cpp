// From candidates to detections: the classes wanted, suppression, and the picture as it was sent.
#include <algorithm>
#include <cmath>
#include <set>
#include <tuple>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/masks.hpp"
#include "common/vision/answer/not_finite.hpp"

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

bool is_finite(const Candidate& candidate) {
  const auto& [x1, y1, x2, y2] = candidate.box;
  const auto is_number = [](double value) { return std::isfinite(value); };
  return std::ranges::all_of(std::array{x1, y1, x2, y2, candidate.score}, is_number) &&
         std::ranges::all_of(candidate.extra, is_number);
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
  if (!std::ranges::all_of(found, is_finite)) return not_finite("the boxes or their scores are");
  if (!detector.validates) return found;
  HYPS_CHECK(validate_rows(detector, outputs));
  HYPS_CHECK(validate_candidates(detector, outputs, found));
  for (Candidate& box : found) box.score = std::min(box.score, 1.0);
  return found;
}

bool is_box(const Candidate& candidate) {
  const auto& [x1, y1, x2, y2] = candidate.box;
  return x1 < x2 && y1 < y2;
}

// Of boxes of a class that overlap the best stays. REQUIRES: best first.
std::vector<Candidate> suppressed(const std::vector<Candidate>& candidates, double iou,
                                  double iou_across_classes, int limit) {
  std::vector<Candidate> kept;
  for (const Candidate& box : candidates) {
    if (std::ssize(kept) == limit) break;
    const bool is_hidden = std::any_of(kept.begin(), kept.end(), [&](const Candidate& better) {
      if (better.id == box.id) return hyps::iou(better.box, box.box) > iou;
      return iou_across_classes < 1 && hyps::iou(better.box, box.box) > iou_across_classes;
    });
    if (!is_hidden) kept.push_back(box);
  }
  return kept;
}

Point on_picture(double x, double y, const image::Placement& at) {
  return {std::clamp((x - at.left) * at.across, 0.0, static_cast<double>(at.width)),
          std::clamp((y - at.top) * at.down, 0.0, static_cast<double>(at.height))};
}

Detection detection_of(const Candidate& found, const Detector& detector, bool has_fractions,
                       const std::vector<cnn::Tensor>& tensors, const image::Placement& at) {
  const Box box = detector.task == Task::obb ? enclosing(found) : found.box;
  const auto [x1, y1] = on_picture(box.x1, box.y1, at);
  const auto [x2, y2] = on_picture(box.x2, box.y2, at);
  Detection detection{found.id, found.score, {x1, y1, x2, y2}};
  if (detector.task == Task::obb) {
    detection.oriented = oriented_on_image(found, at);
  } else if (detector.task == Task::segment) {
    detection.mask = instance_mask(tensors[1], found.extra, box, at);
  } else if (detector.task == Task::pose) {
    const double x = has_fractions ? at.input_width : 1;
    const double y = has_fractions ? at.input_height : 1;
    const int values = detector.keypoints.values;
    for (auto point = found.extra.begin(); point != found.extra.end(); point += values) {
      detection.keypoints.push_back({on_picture(point[0] * x, point[1] * y, at)});
      if (values == 3) detection.keypoints.back().confidence = point[2];
    }
  }
  return detection;
}

}  // namespace

Result<std::vector<Detection>> detect(const Detector& detector,
                                      const std::vector<cnn::Value>& outputs,
                                      const std::vector<cnn::Tensor>& tensors,
                                      const std::vector<std::string>& labels,
                                      const image::Placement& placement, bool* possibly_cut) {
  HYPS_TRY(const Table table, table_of(detector, outputs));
  HYPS_TRY(auto found, candidates_of(detector, table, tensors, placement));
  const std::set<int> wanted = ids_of(detector.classes, labels);
  std::erase_if(found, [&](const Candidate& box) {
    return !is_box(box) || (!detector.classes.empty() && !wanted.contains(box.id));
  });
  std::stable_sort(found.begin(), found.end(),
                   [](const Candidate& a, const Candidate& b) { return a.score > b.score; });
  const auto keep_best = [&](std::size_t limit) {
    if (found.size() <= limit) return;
    found.resize(limit);
    if (possibly_cut != nullptr) *possibly_cut = true;
  };
  keep_best(max_candidates(detector));
  const double iou = detector.family == Family::finished ? 1 : detector.iou;
  // Keypoints that are relative to a cell have been decoded to pixels.
  const bool has_fractions = detector.fractions && is_absolute(table.layout.box);
  std::vector<Detection> detections;
  const auto suppress = detector.task == Task::obb ? suppress_oriented : suppressed;
  found = suppress(found, iou, detector.iou_across_classes, detector.max_detections + 1);
  keep_best(static_cast<std::size_t>(detector.max_detections));
  for (const Candidate& box : found) {
    detections.push_back(detection_of(box, detector, has_fractions, tensors, placement));
    const Box& last = detections.back().box;
    // It lies beside the picture, on its padding.
    if (last.x1 >= last.x2 || last.y1 >= last.y2) detections.pop_back();
  }
  return detections;
}

}  // namespace hyps::answer
