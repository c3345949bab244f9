#include "common/vision/drawing/drawing.hpp"

#include <algorithm>
#include <array>
#include <cmath>

#include "common/vision/drawing/font.hpp"

namespace hyps::drawing {
namespace {

using Colour = std::array<std::uint8_t, 3>;

constexpr std::array<Colour, 10> kColours{{{230, 25, 75},
                                           {60, 180, 75},
                                           {255, 225, 25},
                                           {0, 130, 200},
                                           {245, 130, 48},
                                           {145, 30, 180},
                                           {70, 240, 240},
                                           {240, 50, 230},
                                           {210, 245, 60},
                                           {250, 190, 212}}};

Colour readable_on(const Colour& paper) {
  constexpr int kBright = 128 * 1000;
  const int luma = 299 * paper[0] + 587 * paper[1] + 114 * paper[2];
  return luma > kBright ? Colour{0, 0, 0} : Colour{255, 255, 255};
}

struct Rectangle {
  int x1 = 0;
  int y1 = 0;
  int x2 = 0;  // beyond the last pixel
  int y2 = 0;
};

constexpr int kOpaque = 255;

// The limbs between COCO's 17 body keypoints.
constexpr std::size_t kBodyKeypoints = 17;
constexpr std::pair<std::size_t, std::size_t> kLimbs[] = {
    {0, 1},  {0, 2},  {1, 3},  {2, 4},   {5, 6},   {5, 7},   {7, 9},   {6, 8},
    {8, 10}, {5, 11}, {6, 12}, {11, 12}, {11, 13}, {13, 15}, {12, 14}, {14, 16}};

const Colour& colour_of(const Mark& mark) {
  return kColours.at(static_cast<std::size_t>(mark.colour) % kColours.size());
}

int pixel(double value) {
  constexpr double kFar = 2 * image::kMaxSide;
  return static_cast<int>(std::lround(std::fmax(-kFar, std::fmin(value, kFar))));
}

void fill(image::Image& picture, const Rectangle& area, const Colour& colour, int alpha = kOpaque) {
  for (int y = std::max(area.y1, 0); y < std::min(area.y2, picture.height); ++y) {
    for (int x = std::max(area.x1, 0); x < std::min(area.x2, picture.width); ++x) {
      std::uint8_t* rgb = picture.rgb.data() + 3 * (std::ptrdiff_t{y} * picture.width + x);
      for (std::size_t c = 0; c < colour.size(); ++c) {
        rgb[c] = static_cast<std::uint8_t>(rgb[c] + (colour[c] - rgb[c]) * alpha / kOpaque);
      }
    }
  }
}

void dot(image::Image& picture, const Point& at, int size, const Colour& colour) {
  const int x = pixel(at.x) - size / 2;
  const int y = pixel(at.y) - size / 2;
  fill(picture, {x, y, x + size, y + size}, colour);
}

void line(image::Image& picture, const Point& a, const Point& b, int width, const Colour& colour) {
  const int steps = 1 + pixel(std::hypot(b.x - a.x, b.y - a.y));
  for (int i = 0; i <= steps; ++i) {
    dot(picture, {a.x + (b.x - a.x) * i / steps, a.y + (b.y - a.y) * i / steps}, width, colour);
  }
}

// Tints the mask, and returns the middle of its widest stripe.
Point tint(image::Image& picture, const Mask& mask, const Colour& colour) {
  if (std::min(mask.width, mask.height) < 1 || mask.height > image::kMaxSide) return {};
  const auto x = [&](std::int64_t column) {
    return pixel(std::lerp(mask.box.x1, mask.box.x2, static_cast<double>(column) / mask.width));
  };
  const auto y = [&](std::int64_t row) {
    return pixel(std::lerp(mask.box.y1, mask.box.y2, static_cast<double>(row) / mask.height));
  };
  Rectangle widest;
  std::int64_t at = 0;
  for (std::size_t i = 0; i < mask.runs.size(); ++i) {
    const auto end =
        std::min(at + std::max(mask.runs[i], 0), std::int64_t{mask.width} * mask.height);
    while (i % 2 == 1 && at < end) {
      const std::int64_t row = at / mask.width;
      const std::int64_t column = at % mask.width;
      const std::int64_t length = std::min(end - at, mask.width - column);
      const Rectangle stripe{x(column), y(row), x(column + length), y(row + 1)};
      fill(picture, stripe, colour, kOpaque / 2);
      if (stripe.x2 - stripe.x1 > widest.x2 - widest.x1) widest = stripe;
      at += length;
    }
    at = end;
  }
  return {(widest.x1 + widest.x2) / 2.0, (widest.y1 + widest.y2) / 2.0};
}

void draw_lines(image::Image& picture, const Mark& mark, int width) {
  const Colour& colour = colour_of(mark);
  for (std::size_t i = 0; i < mark.outline.size(); ++i) {
    line(picture, mark.outline[i], mark.outline[(i + 1) % mark.outline.size()], width, colour);
  }
  const auto& points = mark.keypoints;
  if (points.size() == kBodyKeypoints) {
    for (const auto& [a, b] : kLimbs) {
      if (points[a] && points[b]) line(picture, *points[a], *points[b], width, colour);
    }
  }
  for (const auto& point : points) {
    if (!point) continue;
    dot(picture, *point, 3 * width, colour);
    dot(picture, *point, width, readable_on(colour));
  }
}

std::optional<Rectangle> free_place(const image::Image& picture, const TextImage& text,
                                    const Point& anchor, const std::vector<Rectangle>& taken) {
  const int left = std::clamp(pixel(anchor.x), 0, picture.width - text.width);
  for (const int lines : {-1, 0, 1, -2, 2, 3}) {
    const int top =
        std::max(0, std::min(pixel(anchor.y) + lines * text.height, picture.height - text.height));
    const Rectangle place{left, top, left + text.width, top + text.height};
    const auto overlaps = [&place](const Rectangle& other) {
      return place.x1 < other.x2 && other.x1 < place.x2 && place.y1 < other.y2 &&
             other.y1 < place.y2;
    };
    if (std::none_of(taken.begin(), taken.end(), overlaps)) return place;
  }
  return std::nullopt;
}

void write(image::Image& picture, const TextImage& text, const Rectangle& place,
           const Colour& paper) {
  fill(picture, place, paper);
  const Colour ink = readable_on(paper);
  auto alpha = text.coverage.begin();
  for (int y = place.y1; y < place.y2; ++y) {
    for (int x = place.x1; x < place.x2; ++x) fill(picture, {x, y, x + 1, y + 1}, ink, *alpha++);
  }
}

}  // namespace

void draw(image::Image& picture, const std::vector<Mark>& marks) {
  const int text_height = std::clamp(std::max(picture.width, picture.height) / 36, 13, 256);
  std::vector<Point> anchors;
  for (const Mark& mark : marks) {
    const Point on_mask = tint(picture, mark.mask, colour_of(mark));
    const auto highest = std::min_element(mark.outline.begin(), mark.outline.end(),
                                          [](const Point& a, const Point& b) { return a.y < b.y; });
    anchors.push_back(mark.outline.empty() ? on_mask : *highest);
  }
  for (auto mark = marks.rbegin(); mark != marks.rend(); ++mark) {
    draw_lines(picture, *mark, std::max(2, text_height / 8));
  }
  std::vector<Rectangle> taken;
  for (std::size_t i = 0; i < marks.size(); ++i) {
    if (marks[i].text.empty()) continue;
    const TextImage text = render_text(marks[i].text, text_height, picture.width);
    if (const auto place = free_place(picture, text, anchors[i], taken)) {
      write(picture, text, *place, colour_of(marks[i]));
      taken.push_back(*place);
    }
  }
}

}  // namespace hyps::drawing
