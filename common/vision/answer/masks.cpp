#include "common/vision/answer/masks.hpp"

#include <algorithm>
#include <cmath>
#include <map>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/not_finite.hpp"

namespace hyps::answer {
namespace {

// These bound the size of a result, however noisy the masks are.
constexpr std::size_t kMaxInstanceRuns = 4096;
constexpr std::size_t kMaxSemanticRuns = 32768;
constexpr std::size_t kMaxSegments = 100;

// Half-open ranges of columns and rows.
struct Window {
  int x1 = 0;
  int y1 = 0;
  int x2 = 0;
  int y2 = 0;
};

struct Raster {
  Mask frame;  // Without runs.
  std::vector<int> ids;
};

int nearest_within(double value, double low, double high) {
  return static_cast<int>(std::lround(std::fmax(low, std::fmin(value, high))));
}

// Samples id_at(x, y) on the part of `box` that shows the image. One step of x and y is `across`
// and `down` input pixels. The resolution is halved until there are at most `max_runs` runs.
template <typename IdAt>
Raster rasterise(const Box& box, double across, double down, const image::Placement& at,
                 std::size_t max_runs, const IdAt& id_at) {
  const auto column = [&](double x) {
    const double shown = std::fmax(at.left, std::fmin(x, at.left + at.width / at.across));
    return nearest_within(shown / across, 0, at.input_width / across);
  };
  const auto row = [&](double y) {
    const double shown = std::fmax(at.top, std::fmin(y, at.top + at.height / at.down));
    return nearest_within(shown / down, 0, at.input_height / down);
  };
  const Window window{column(box.x1), row(box.y1), column(box.x2), row(box.y2)};
  const int width = window.x2 - window.x1;
  const int height = window.y2 - window.y1;
  Raster raster;
  Mask& frame = raster.frame;
  frame.box = {(window.x1 * across - at.left) * at.across, (window.y1 * down - at.top) * at.down,
               (window.x2 * across - at.left) * at.across, (window.y2 * down - at.top) * at.down};
  for (int step = 1;; step *= 2) {
    frame.width = (width + step - 1) / step;
    frame.height = (height + step - 1) / step;
    raster.ids.clear();
    std::size_t runs = 1;
    for (int y = 0; y < frame.height && runs <= max_runs; ++y) {
      for (int x = 0; x < frame.width; ++x) {
        const int id = id_at(window.x1 + static_cast<int>((x + 0.5) * width / frame.width),
                             window.y1 + static_cast<int>((y + 0.5) * height / frame.height));
        if (raster.ids.empty() || id != raster.ids.back()) ++runs;
        raster.ids.push_back(id);
      }
    }
    if (runs <= max_runs) return raster;
  }
}

Mask mask_of(const Raster& raster, int wanted) {
  Mask mask = raster.frame;
  mask.runs = {0};
  for (const int id : raster.ids) {
    const bool was_inside = mask.runs.size() % 2 == 0;
    if ((id == wanted) != was_inside) mask.runs.push_back(0);
    ++mask.runs.back();
  }
  return mask;
}

// The weighted sum of the prototypes within `window`, and 0 elsewhere.
std::vector<double> combine(const cnn::Tensor& prototypes, const std::vector<double>& weights,
                            const Window& window) {
  const std::int64_t width = prototypes.shape[3];
  std::vector<double> sums(static_cast<std::size_t>(prototypes.shape[2] * width));
  const float* plane = prototypes.f32().data();
  for (const double weight : weights) {
    for (std::int64_t y = window.y1; y < window.y2; ++y) {
      for (std::int64_t i = y * width + window.x1; i < y * width + window.x2; ++i) {
        sums[static_cast<std::size_t>(i)] += weight * plane[i];
      }
    }
    plane += sums.size();
  }
  return sums;
}

double bilinear(const std::vector<double>& plane, double width, double x, double y) {
  const auto in_row = [&](double row) {
    return std::lerp(plane[static_cast<std::size_t>(row * width + std::floor(x))],
                     plane[static_cast<std::size_t>(row * width + std::ceil(x))],
                     x - std::floor(x));
  };
  return std::lerp(in_row(std::floor(y)), in_row(std::ceil(y)), y - std::floor(y));
}

struct ClassGrid {
  std::int64_t height = 0;
  std::int64_t width = 0;
  std::int64_t columns = 0;  // The classes, or 0 if the output is no class map.
  std::int64_t row_step = 0;
  std::int64_t cell_step = 0;
  std::int64_t column_step = 0;
};

double value_at(const cnn::Tensor& map, std::int64_t i) {
  return cnn::ops::element_as<double>(map, static_cast<std::size_t>(i));
}

// Tells NCHW from NHWC by which two axes have the input's proportions.
ClassGrid class_grid(cnn::Shape shape, const image::Placement& at) {
  if (shape.size() == 3) shape.insert(shape.begin(), 1);
  const auto distortion = [&](std::size_t axis) {
    const double ratio = static_cast<double>(shape[axis]) * at.input_width /
                         (static_cast<double>(shape[axis + 1]) * at.input_height);
    return std::fmax(ratio, 1 / ratio);
  };
  constexpr double kMaxDistortion = 1.10517;
  if (distortion(2) <= std::fmin(distortion(1), kMaxDistortion)) {
    return {shape[2], shape[3], shape[1], shape[3], 1, shape[2] * shape[3]};
  }
  if (distortion(1) <= kMaxDistortion) {
    return {shape[1], shape[2], shape[3], shape[2] * shape[3], shape[3], 1};
  }
  return {};
}

int class_at(const cnn::Tensor& map, const ClassGrid& grid, int x, int y) {
  const std::int64_t cell = y * grid.row_step + x * grid.cell_step;
  double highest = value_at(map, cell);
  if (grid.columns == 1) return nearest_within(highest, -1, kMaxClassId);
  int winner = 0;
  for (int id = 1; id < grid.columns; ++id) {
    const double score = value_at(map, cell + id * grid.column_step);
    if (score > highest) {
      highest = score;
      winner = id;
    }
  }
  return winner;
}

}  // namespace

Mask instance_mask(const cnn::Tensor& prototypes, const std::vector<double>& weights,
                   const Box& box, const image::Placement& placement) {
  const auto width = static_cast<double>(prototypes.shape[3]);
  const auto height = static_cast<double>(prototypes.shape[2]);
  const double across = placement.input_width / width;
  const double down = placement.input_height / height;
  const Window cells{
      nearest_within(box.x1 / across, 0, width), nearest_within(box.y1 / down, 0, height),
      nearest_within(box.x2 / across, 0, width), nearest_within(box.y2 / down, 0, height)};
  const std::vector<double> sums = combine(prototypes, weights, cells);
  const auto is_inside = [&](int x, int y) {
    return static_cast<int>(bilinear(sums, width,
                                     std::clamp((x + 0.5) / across - 0.5, 0.0, width - 1),
                                     std::clamp((y + 0.5) / down - 0.5, 0.0, height - 1)) > 0);
  };
  // Interpolation reaches half a cell beyond the cropped prototypes.
  const Box reach{(cells.x1 - 0.5) * across, (cells.y1 - 0.5) * down, (cells.x2 + 0.5) * across,
                  (cells.y2 + 0.5) * down};
  return mask_of(rasterise(reach, 1, 1, placement, kMaxInstanceRuns, is_inside), 1);
}

bool is_class_map(const cnn::Value& output) {
  const cnn::Shape& shape = output.shape;
  if (shape.size() < 3 || shape.size() > 4 || shape[0] != 1) return false;
  if (output.type != cnn::DType::f32) return cnn::element_count(shape) > 0;
  return shape.size() == 4 && std::min({shape[1], shape[2], shape[3]}) > 1;
}

Result<std::vector<Detection>> segments_of(const cnn::Tensor& map,
                                           const image::Placement& placement, bool* is_cut) {
  const auto is_nan = [](float score) { return std::isnan(score); };
  if (map.type == cnn::DType::f32 && std::ranges::any_of(map.f32(), is_nan))
    return not_finite("the scores of the segments are");
  const ClassGrid grid =
      is_class_map({"", map.type, map.shape}) ? class_grid(map.shape, placement) : ClassGrid();
  if (grid.columns == 0) {
    return invalid("the output " + cnn::to_string(map.shape) +
                   " is not a class map with the proportions of the input; set 'task: tensors'");
  }
  const double width = placement.input_width;
  const double height = placement.input_height;
  const Raster raster =
      rasterise({0, 0, width, height}, width / static_cast<double>(grid.width),
                height / static_cast<double>(grid.height), placement, kMaxSemanticRuns,
                [&](int x, int y) { return class_at(map, grid, x, y); });
  std::map<int, double> cells;
  for (const int id : raster.ids) ++cells[id];
  std::vector<Detection> segments;
  for (const auto& [id, count] : cells) {
    if (id >= 0) segments.push_back({id, count / static_cast<double>(raster.ids.size())});
  }
  std::stable_sort(segments.begin(), segments.end(),
                   [](const Detection& a, const Detection& b) { return a.score > b.score; });
  if (segments.size() > kMaxSegments) {
    segments.resize(kMaxSegments);
    if (is_cut != nullptr) *is_cut = true;
  }
  for (Detection& segment : segments) segment.mask = mask_of(raster, segment.id);
  return segments;
}

}  // namespace hyps::answer
