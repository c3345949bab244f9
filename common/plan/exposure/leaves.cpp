#include "common/plan/exposure/leaves.hpp"

#include <array>
#include <cmath>
#include <cstdint>
#include <string>

#include "common/base/random.hpp"

namespace hyps::exposure {

namespace {

constexpr int kPixels = 256;  // a side
constexpr int kDiscs = 300;
constexpr double kLeastRadius = 10;
constexpr double kMostRadius = 200;

std::string leaf_picture(Random& random) {
  std::string ppm = "P6\n256 256\n255\n";
  const std::size_t begin = ppm.size();
  ppm.resize(begin + std::size_t{3} * kPixels * kPixels, '\x7f');
  for (int disc = 0; disc < kDiscs; ++disc) {
    // As many of a size as fit into the same face: the same statistics at every distance.
    const double least = 1 / (kMostRadius * kMostRadius);
    const double most = 1 / (kLeastRadius * kLeastRadius);
    const double radius = 1 / std::sqrt(least + random.real() * (most - least));
    const double x = random.real() * kPixels;
    const double y = random.real() * kPixels;
    std::array<char, 3> colour{};
    const auto light = static_cast<std::int64_t>(random.below(200));
    for (char& channel : colour) channel = static_cast<char>(light + random.between(0, 55));
    const int top = std::max(0, static_cast<int>(std::ceil(y - radius)));
    const int bottom = std::min(kPixels - 1, static_cast<int>(std::floor(y + radius)));
    for (int row = top; row <= bottom; ++row) {
      const double half = std::sqrt(std::max(0.0, radius * radius - (row - y) * (row - y)));
      const int left = std::max(0, static_cast<int>(std::ceil(x - half)));
      const int right = std::min(kPixels - 1, static_cast<int>(std::floor(x + half)));
      for (int column = left; column <= right; ++column) {
        const std::size_t pixel = static_cast<std::size_t>(row) * kPixels + column;
        std::copy(colour.begin(), colour.end(),
                  ppm.begin() + static_cast<std::ptrdiff_t>(begin + 3 * pixel));
      }
    }
  }
  return ppm;
}

}  // namespace

std::vector<Blob> leaves(int count) {
  Random random(1);
  std::vector<Blob> pictures;
  pictures.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) pictures.push_back(Blob::of(leaf_picture(random)));
  return pictures;
}

}  // namespace hyps::exposure
