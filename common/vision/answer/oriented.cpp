// Oriented boxes. A candidate holds the box before its rotation, and the angle as its extra value.
#include <algorithm>
#include <cmath>

#include "common/vision/answer/candidates.hpp"
#include "common/vision/types/portable_math.hpp"

namespace hyps::answer {
namespace {

// The mean and covariance of a uniform distribution over a box.
struct Gaussian {
  double x = 0;
  double y = 0;
  double xx = 0;
  double yy = 0;
  double xy = 0;

  [[nodiscard]] double determinant() const { return xx * yy - xy * xy; }
};

Gaussian gaussian_of(const Candidate& oriented) {
  const double along = oriented.box.width() * oriented.box.width() / 12;
  const double across = oriented.box.height() * oriented.box.height() / 12;
  const double cos = portable::cos(oriented.extra[0]);
  const double sin = portable::sin(oriented.extra[0]);
  const auto [x, y] = oriented.box.centre();
  return {x, y, along * cos * cos + across * sin * sin, along * sin * sin + across * cos * cos,
          (along - across) * cos * sin};
}

// ProbIoU: one minus the Hellinger distance.
double probabilistic_iou(const Gaussian& a, const Gaussian& b) {
  const Gaussian d{a.x - b.x, a.y - b.y, (a.xx + b.xx) / 2, (a.yy + b.yy) / 2, (a.xy + b.xy) / 2};
  const double mahalanobis =
      (d.yy * d.x * d.x - 2 * d.xy * d.x * d.y + d.xx * d.y * d.y) / d.determinant();
  const double spread = std::sqrt(a.determinant() * b.determinant()) / d.determinant();
  return 1 - std::sqrt(std::fmax(0, 1 - std::sqrt(spread) * portable::exp(-mahalanobis / 8)));
}

}  // namespace

std::vector<Candidate> suppress_oriented(const std::vector<Candidate>& candidates, double iou,
                                         double iou_across_classes, int limit) {
  std::vector<Gaussian> seen;
  std::vector<Candidate> kept;
  for (const Candidate& box : candidates) {
    if (std::ssize(kept) == limit) break;
    const Gaussian own = gaussian_of(box);
    bool is_hidden = false;
    for (std::size_t i = 0; i < seen.size() && !is_hidden; ++i) {
      const double threshold = candidates[i].id == box.id ? iou : iou_across_classes;
      is_hidden = threshold < 1 && probabilistic_iou(seen[i], own) > threshold;
    }
    seen.push_back(own);
    if (!is_hidden) kept.push_back(box);
  }
  return kept;
}

Box enclosing(const Candidate& oriented) {
  const double cos = std::abs(portable::cos(oriented.extra[0]));
  const double sin = std::abs(portable::sin(oriented.extra[0]));
  const double width = oriented.box.width();
  const double height = oriented.box.height();
  return box_around(oriented.box.centre(), width * cos + height * sin, width * sin + height * cos);
}

OrientedBox oriented_on_image(const Candidate& oriented, const image::Placement& at) {
  const double cos = portable::cos(oriented.extra[0]);
  const double sin = portable::sin(oriented.extra[0]);
  const auto [x, y] = oriented.box.centre();
  return {{(x - at.left) * at.across, (y - at.top) * at.down},
          {oriented.box.width() * portable::hypot(cos * at.across, sin * at.down),
           oriented.box.height() * portable::hypot(sin * at.across, cos * at.down)},
          portable::atan2(sin * at.down, cos * at.across)};
}

}  // namespace hyps::answer
