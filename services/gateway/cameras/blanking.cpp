#include "services/gateway/cameras/blanking.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <utility>

#include "common/vision/image/image.hpp"

namespace hyps::gateway {
namespace {

// Fills the pixels whose centres are inside, by the even-odd rule.
void fill_black(image::Image& picture, const tracking::Polygon& polygon) {
  for (std::ptrdiff_t row = 0; row < picture.height; ++row) {
    const double y = (static_cast<double>(row) + 0.5) / picture.height;
    std::vector<std::ptrdiff_t> columns;
    for (std::size_t i = 0; i < polygon.size(); ++i) {
      const Point& a = polygon[i];
      const Point& b = polygon[(i + 1) % polygon.size()];
      if ((a.y > y) == (b.y > y)) continue;
      const double x = a.x + (y - a.y) / (b.y - a.y) * (b.x - a.x);
      columns.push_back(std::lround(std::clamp(x, 0.0, 1.0) * picture.width));
    }
    std::ranges::sort(columns);
    const auto pixels = picture.rgb.begin() + 3 * row * picture.width;
    for (std::size_t i = 0; i + 1 < columns.size(); i += 2)
      std::fill(pixels + 3 * columns[i], pixels + 3 * columns[i + 1], std::uint8_t{0});
  }
}

}  // namespace

Blanks blanks_of(const tracking::Rules& rules) {
  Blanks blanks;
  for (const auto& [name, polygon] : rules.masks) {
    if (!rules.applies_to.contains(name)) blanks.push_back(polygon);
  }
  return blanks;
}

Blob blanked(const Blob& jpeg, const Blanks& blanks) {
  if (blanks.empty() || jpeg.empty()) return jpeg;
  auto picture = image::decode(jpeg, 64 << 20);
  if (!picture) return {};
  for (const tracking::Polygon& polygon : blanks) fill_black(*picture, polygon);
  auto encoded = image::to_jpeg(*picture);
  return encoded ? Blob::of(std::move(*encoded)) : Blob();
}

}  // namespace hyps::gateway
