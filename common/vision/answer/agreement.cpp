#include "common/vision/answer/agreement.hpp"

#include <fmt/format.h>

#include <numeric>

namespace hyps::answer {
namespace {

constexpr double kSamePlace = 0.5;     // IoU.
constexpr double kMaxMeanError = 0.3;  // A box's error is its change in score, plus 1 - IoU.
constexpr double kMinCosine = 0.9;

// The box that overlaps `box` most, among those of its class or of any.
const Detection* box_at(const Detection& box, const ImageResult& result, bool any_class) {
  const Detection* best = nullptr;
  double most = kSamePlace;
  for (const Detection& other : result.detections) {
    const double overlap = iou(box.box, other.box);
    if (overlap < most || (!any_class && other.id != box.id)) continue;
    best = &other;
    most = overlap;
  }
  return best;
}

// One box in four may be missing or extra, because NMS chooses differently in a crowd.
Agreement compare_boxes(const ImageResult& expected, const ImageResult& found, double confident) {
  const bool is_cut = found.possibly_cut && !found.detections.empty();
  const double cut = is_cut ? found.detections.back().score_or_zero() : 0;
  double matched = 0;
  double unmatched = 0;
  double error = 0;
  std::string shift;
  for (const Detection& box : expected.detections) {
    if (box.score_or_zero() < std::max(confident, cut)) continue;
    if (const Detection* same = box_at(box, found, false)) {
      ++matched;
      error += std::abs(box.score - same->score_or_zero()) + 1 - iou(box.box, same->box);
      continue;
    }
    ++unmatched;
    const Detection* other = box_at(box, found, true);
    if (other == nullptr || box_at(*other, expected, false) != nullptr) continue;
    shift = fmt::format("its labels are shifted: it reports class {} ({}) as class {}", box.id,
                        box.name(), other->id);
  }
  for (const Detection& box : found.detections) {
    if (box.score_or_zero() >= confident && box_at(box, expected, true) == nullptr) ++unmatched;
  }
  const double mean_error = (error + unmatched) / std::max(matched + unmatched, 1.0);
  if (!shift.empty()) return {shift, mean_error / 2};  // It has at least found the objects.
  if (found.detections.empty() && unmatched > 0) return {"it returns empty results", 1.5};
  const bool agrees = 3 * unmatched <= matched && error <= kMaxMeanError * matched;
  return {agrees ? "" : "it runs another model: its boxes differ from a CPU's", mean_error};
}

Agreement compare_classes(const ImageResult& expected, const ImageResult& found) {
  const Detection& best = expected.detections.front();
  const auto same = std::ranges::find(found.detections, best.id, &Detection::id);
  // Similar classes swap places. A model with two classes has no such excuse.
  const bool is_close_call = expected.detections.size() > 2 &&
                             same - found.detections.begin() == 1 &&
                             found.detections.front().id == expected.detections[1].id;
  if (same == found.detections.end() || (same != found.detections.begin() && !is_close_call)) {
    return {"it runs another model, or its labels are shifted: it does not find " + best.name(), 1};
  }
  const double scale = std::max(1.0, std::abs(best.score_or_zero()));
  const double error = std::abs(best.score_or_zero() - same->score_or_zero()) / scale;
  return {error <= kMaxMeanError ? "" : "it runs another model: its scores differ from a CPU's",
          error};
}

}  // namespace

bool is_conclusive(const ImageResult& expected, double confident) {
  if (expected.is(ImageResult::Kind::boxes)) {
    return std::ranges::any_of(expected.detections,
                               [&](const Detection& box) { return box.score >= confident; });
  }
  return !expected.detections.empty() || !expected.embedding.empty() || !expected.text.empty();
}

Agreement compare_builds(const ImageResult& expected, const ImageResult& found, double confident) {
  if (expected.is(ImageResult::Kind::boxes)) return compare_boxes(expected, found, confident);
  if (!expected.detections.empty()) return compare_classes(expected, found);
  double error = expected.text == found.text ? std::abs(expected.text_score - found.text_score) : 1;
  if (expected.embedding.size() != found.embedding.size()) {
    error = 1;
  } else if (!expected.embedding.empty()) {
    error = 1 - std::inner_product(expected.embedding.begin(), expected.embedding.end(),
                                   found.embedding.begin(), 0.0);
  }
  const bool agrees = error <= (expected.embedding.empty() ? kMaxMeanError : 1 - kMinCosine);
  return {agrees ? "" : "it runs another model: its results differ from a CPU's", error};
}

}  // namespace hyps::answer
