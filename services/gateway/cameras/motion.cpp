#include "services/gateway/cameras/motion.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace hyps::gateway {
namespace {

using tracking::Point;

constexpr int kThumbnailRows = 100;
constexpr int kMaxCellSide = 256;  // A column of a cell then sums to less than 2^16.

// An object's box can end a little beyond the pixels that it changes.
bool is_near_a_zone(const Camera& camera, const Point& point) {
  constexpr double kMargin = 0.05;
  // An object must be followed on both sides of a line.
  return camera.zones.empty() || !camera.lines.empty() ||
         std::ranges::any_of(camera.zones, [&](const auto& zone) {
           return std::ranges::all_of(std::array{0U, 1U}, [&](std::size_t axis) {
             const auto [low, high] =
                 std::ranges::minmax(zone.second, {}, [&](const Point& p) { return p[axis]; });
             return point[axis] > low[axis] - kMargin && point[axis] < high[axis] + kMargin;
           });
         });
}

}  // namespace

Thumbnail thumbnail_of(const image::YuvImage& frame) {
  const int shorter = std::min(frame.width, frame.height);
  const int side = std::clamp((shorter + kThumbnailRows / 2) / kThumbnailRows, 1, kMaxCellSide);
  Thumbnail thumbnail{frame.width / side, frame.height / side, {}};
  const auto* row = reinterpret_cast<const std::uint8_t*>(frame.bytes.data());
  std::vector<std::uint16_t> columns(static_cast<std::size_t>(frame.width));
  for (int y = 0; y < thumbnail.height; ++y) {
    std::ranges::fill(columns, 0);
    for (int i = 0; i < side; ++i, row += frame.width) {
      std::transform(columns.begin(), columns.end(), row, columns.begin(), std::plus<>());
    }
    for (auto at = columns.begin(); columns.end() - at >= side; at += side) {
      const int sum = std::accumulate(at, at + side, 0);
      thumbnail.cells.push_back(static_cast<std::uint8_t>(sum / (side * side)));
    }
  }
  return thumbnail;
}

bool has_changed(const Camera& camera, const Thumbnail& before, const Thumbnail& after) {
  if (before.width != after.width || before.height != after.height) return true;
  // By default, 0.2 % of the cells must change by more than 25 grey levels.
  const double min_levels = 40 - 30 * camera.sensitivity;
  const double min_share = 0.002 * std::pow(10, 1 - 2 * camera.sensitivity);
  double missing = min_share * static_cast<double>(after.cells.size());
  auto old = before.cells.begin();
  auto cell = after.cells.begin();
  for (int y = 0; y < after.height; ++y) {
    for (int x = 0; x < after.width; ++x) {
      if (std::abs(*cell++ - *old++) <= min_levels) continue;
      const Point centre{(x + 0.5) / after.width, (y + 0.5) / after.height};
      if (is_near_a_zone(camera, centre) && --missing <= 0) return true;
    }
  }
  return false;
}

}  // namespace hyps::gateway
