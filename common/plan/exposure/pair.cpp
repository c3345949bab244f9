#include "common/plan/exposure/pair.hpp"

#include <Eigen/Core>
#include <algorithm>
#include <bit>
#include <cstdint>

#include "common/base/random.hpp"

namespace hyps::exposure {

namespace {

using Eigen::MatrixXf;

constexpr int kMostFeatures = 256;  // of a place; more are mixed into so many

// Its C planes, [1,C,H,W] or [1,H,W,C]; what has no place is one square.
struct Planes {
  std::span<const float> values;
  int channels = 1;
  int height = 1;
  int width = 1;
  bool channels_last = false;

  [[nodiscard]] float at(int channel, int y, int x) const {
    const std::size_t place = static_cast<std::size_t>(y) * width + x;
    const std::size_t pixels = static_cast<std::size_t>(height) * width;
    return values[channels_last ? place * channels + channel : channel * pixels + place];
  }
};

Planes planes_of(const cnn::Tensor& tensor, bool channels_last) {
  const auto extent = [&](std::size_t axis) { return static_cast<int>(tensor.shape[axis]); };
  if (tensor.shape.size() != 4) {
    return {tensor.f32(), static_cast<int>(cnn::element_count(tensor.shape)), 1, 1, false};
  }
  if (channels_last) return {tensor.f32(), extent(3), extent(1), extent(2), true};
  return {tensor.f32(), extent(1), extent(2), extent(3), false};
}

// Row i: what part each of `from` squares has in the i-th of `to`.
MatrixXf shares(int from, int to) {
  MatrixXf part = MatrixXf::Zero(to, from);
  const float step = static_cast<float>(from) / static_cast<float>(to);
  for (int i = 0; i < to; ++i) {
    const float begin = static_cast<float>(i) * step;
    const float end = begin + step;
    for (int j = static_cast<int>(begin); j < from && static_cast<float>(j) < end; ++j) {
      const float covered =
          std::min(end, static_cast<float>(j + 1)) - std::max(begin, static_cast<float>(j));
      part(i, j) = std::max(0.0F, covered) / step;
    }
  }
  return part;
}

// A row for each square of a grid, a column for each channel.
MatrixXf on_grid(const Planes& planes, int side) {
  const MatrixXf down = shares(planes.height, side);
  const MatrixXf across = shares(planes.width, side).transpose();
  MatrixXf rows(side * side, planes.channels);
  MatrixXf plane(planes.height, planes.width);
  for (int channel = 0; channel < planes.channels; ++channel) {
    for (int y = 0; y < planes.height; ++y) {
      for (int x = 0; x < planes.width; ++x) plane(y, x) = planes.at(channel, y, x);
    }
    const MatrixXf small = (down * plane * across).transpose();  // by rows
    rows.col(channel) = Eigen::Map<const Eigen::VectorXf>(small.data(), small.size());
  }
  return rows;
}

MatrixXf mixture(int channels) {
  Random random(1);
  MatrixXf mix(channels, kMostFeatures);
  for (float& value : mix.reshaped()) value = random.uniform(-1, 1);
  return mix;
}

std::vector<float> values_of(const MatrixXf& matrix) {
  return {matrix.data(), matrix.data() + matrix.size()};
}

}  // namespace

Pair pair_of(const cnn::Tensor& picture, bool channels_last, const cnn::Tensor& map) {
  const Planes planes = planes_of(map, false);
  const auto extent = static_cast<unsigned>(std::max(planes.height, planes.width));
  const int side = std::min(kSide, static_cast<int>(std::bit_ceil(extent)));
  MatrixXf rows = on_grid(planes, side);
  if (planes.channels > kMostFeatures) rows = MatrixXf(rows * mixture(planes.channels));
  const MatrixXf light = on_grid(planes_of(picture, channels_last), kSide).rowwise().mean();
  return {values_of(light), values_of(rows), side};
}

}  // namespace hyps::exposure
