#include "services/gateway/cameras/motion.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <numeric>

namespace hyps::gateway {
namespace {

constexpr int kThumbnailRows = 100;
constexpr int kMaxCellSide = 256;  // A column of a cell then sums to less than 2^16.

bool are_comparable(const Thumbnail& a, const Thumbnail& b) {
  return a.width == b.width && a.height == b.height && a.cell_side == b.cell_side;
}

using Histogram = std::array<std::size_t, 256>;

double quantile(const Histogram& counts, double share) {
  double left =
      share * static_cast<double>(std::accumulate(counts.begin(), counts.end(), std::size_t{0}));
  std::size_t level = 0;
  while (level + 1 < counts.size() && (left -= static_cast<double>(counts[level])) > 0) ++level;
  return static_cast<double>(level);
}

// By default, a cell must change by 25 grey levels. In a dark or hazy scene, less is enough, as
// long as it stands out from the noise.
double min_change(const Camera& camera, const Thumbnail& before, const Thumbnail& after) {
  constexpr double kUsualContrast = 120;
  constexpr double kMinContrast = 0.2 * kUsualContrast;
  constexpr double kNoiseFactor =
      7;  // The median difference is two thirds of a standard deviation.
  Histogram levels{};
  Histogram differences{};
  for (std::size_t i = 0; i < after.cells.size(); ++i) {
    ++levels[after.cells[i]];
    ++differences[static_cast<std::size_t>(std::abs(after.cells[i] - before.cells[i]))];
  }
  const double usual = 40 - 30 * camera.sensitivity;
  const double contrast = std::max(quantile(levels, 0.95) - quantile(levels, 0.05), kMinContrast);
  return std::min(usual, std::max(usual * contrast / kUsualContrast,
                                  kNoiseFactor * quantile(differences, 0.5)));
}

// The centres of the watched cells that have changed.
std::vector<Point> changed_cells(const Camera& camera, const Thumbnail& before,
                                 const Thumbnail& after, double enough) {
  const double min_levels = min_change(camera, before, after);
  const Areas watched = watched_areas(camera);
  std::vector<Point> centres;
  auto old = before.cells.begin();
  auto cell = after.cells.begin();
  for (int y = 0; y < after.height && static_cast<double>(centres.size()) < enough; ++y) {
    for (int x = 0; x < after.width; ++x) {
      if (std::abs(*cell++ - *old++) <= min_levels) continue;
      const Point centre{(x + 0.5) / after.width, (y + 0.5) / after.height};
      const auto has_centre = [&](const Box& area) { return area.contains(centre); };
      if (std::ranges::any_of(watched, has_centre) && !is_masked(camera, centre))
        centres.push_back(centre);
    }
  }
  return centres;
}

}  // namespace

Thumbnail thumbnail_of(const image::YuvImage& frame) {
  const int shorter = std::min(frame.width, frame.height);
  const int side = std::clamp((shorter + kThumbnailRows / 2) / kThumbnailRows, 1, kMaxCellSide);
  Thumbnail thumbnail{frame.width / side, frame.height / side, {}, side};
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

bool has_changed(const Camera& camera, const Thumbnail& before, const Thumbnail& after,
                 int windows) {
  if (!are_comparable(before, after)) return true;
  // By default, 0.2 % of a window's cells must change.
  const double min_share = 0.002 * std::pow(10, 1 - 2 * camera.sensitivity) / std::max(windows, 1);
  const double enough = min_share * static_cast<double>(after.cells.size());
  return static_cast<double>(changed_cells(camera, before, after, enough).size()) >= enough;
}

Areas changed_areas(const Camera& camera, const Thumbnail& before, const Thumbnail& after) {
  if (!are_comparable(before, after)) return watched_areas(camera);
  constexpr double kTilesPerSide = 8;
  std::map<Point, Box> tiles;
  for (const Point& centre : changed_cells(camera, before, after, HUGE_VAL)) {
    const Point tile{std::floor(centre.x * kTilesPerSide), std::floor(centre.y * kTilesPerSide)};
    const Box cell = box_around(centre, 2.0 / after.width, 2.0 / after.height);
    Box& box = tiles.try_emplace(tile, cell).first->second;
    box = enclosing(box, cell);
  }
  Areas areas;
  for (const auto& [tile, box] : tiles) areas.push_back(box);
  return areas;
}

}  // namespace hyps::gateway
