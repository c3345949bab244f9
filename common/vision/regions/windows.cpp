// Chooses the windows of an image.
#include <fmt/format.h>

#include <charconv>

#include "common/vision/regions/regions.hpp"

namespace hyps::regions {
namespace {

constexpr int kMaxWindows = 24;
constexpr int kMaxAutoWindows = 12;

struct Grid {
  int columns = 1;
  int rows = 1;

  // A single window would repeat the whole image.
  [[nodiscard]] int windows() const { return columns * rows == 1 ? 0 : columns * rows; }
};

Result<Grid> parse_grid(const std::string& text) {
  if (text.empty()) return Grid{};
  Grid grid{0, 0};
  const char* end = text.data() + text.size();
  const char* cross = std::from_chars(text.data(), end, grid.columns).ptr;
  if (cross == end || *cross != 'x' || std::from_chars(cross + 1, end, grid.rows).ptr != end ||
      grid.columns < 1 || grid.rows < 1 || grid.columns > kMaxWindows / grid.rows) {
    return invalid(
        fmt::format("'{}' is not a grid of windows; use auto, or COLUMNSxROWS such as 3x2 with at "
                    "most {} windows",
                    text, kMaxWindows));
  }
  return grid;
}

// Lengths along one side are measured in fifths of a window, because neighbours share one fifth.
int fifths_in(int windows) { return 4 * windows + 1; }

// The fewest windows that are at most twice as large as the network's input. If those are too
// many, the windows grow.
Result<Grid> choose_grid(const image::Rect& image, const Windows& windows) {
  if (windows.input_width < 1 || windows.input_height < 1) {
    return invalid("automatic windows need a network whose input is an image");
  }
  for (std::int64_t tenths = 20;; tenths += tenths / 20) {
    const auto count = [tenths](int side, int input) {
      int n = 1;
      while (n <= kMaxAutoWindows && tenths * input * fifths_in(n) < 50 * side) ++n;
      return n;
    };
    const Grid grid{count(image.width, windows.input_width),
                    count(image.height, windows.input_height)};
    if (grid.windows() <= kMaxAutoWindows) return grid;
  }
}

struct Span {
  int begin = 0;
  int size = 0;
};

// Large windows grow to multiples of 8 pixels, so that a JPEG can be decoded at a smaller scale.
Span span_of(int index, int count, int side) {
  constexpr int kMinAlignedSide = 128;
  const int step = side / count >= kMinAlignedSide ? 8 : 1;
  const int units = fifths_in(count) * step;
  const int begin = side * 4 * index / units * step;
  const int end = (side * (4 * index + 5) + units - 1) / units * step;
  return {begin, std::min(end, side) - begin};
}

bool is_wanted(const image::Rect& window, const Hints& hints) {
  return !hints.areas || std::ranges::any_of(*hints.areas, [&](const image::Rect& area) {
    return intersection(box_of(area), box_of(window)).area() > 0;
  });
}

}  // namespace

Result<int> max_regions(const std::string& grid) {
  if (grid == "auto") return 1 + kMaxAutoWindows;
  HYPS_TRY(const Grid parsed, parse_grid(grid));
  return 1 + parsed.windows();
}

Result<Progress> select_windows(const image::Rect& whole, const Hints& hints,
                                const Windows& windows) {
  HYPS_TRY(const Grid grid,
           windows.grid == "auto" ? choose_grid(whole, windows) : parse_grid(windows.grid));
  Progress progress{{}, {whole}};
  WindowCounts counts{fmt::format("{}x{}", grid.columns, grid.rows)};
  for (int i = 0; i < grid.windows(); ++i) {
    const Span x = span_of(i % grid.columns, grid.columns, whole.width);
    const Span y = span_of(i / grid.columns, grid.rows, whole.height);
    const image::Rect window{x.begin, y.begin, x.size, y.size};
    if (is_wanted(window, hints)) {
      progress.regions.push_back(window);
      ++counts.count;
    } else {
      counts.skipped.push_back(box_of(window));
    }
  }
  ImageResult& found = progress.found;
  found.kind = ImageResult::Kind::boxes;
  found.outputs.emplace();
  found.picture = {whole.width, whole.height};
  if (!windows.grid.empty()) found.windows = std::move(counts);
  for (const image::Rect& known : hints.known) found.known.push_back(box_of(known));
  return progress;
}

}  // namespace hyps::regions
