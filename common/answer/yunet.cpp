// YuNet: a class score, an objectness, a box and five landmarks for each cell of three grids.
#include <fmt/format.h>

#include <cmath>

#include "common/answer/candidates.hpp"

namespace hyps::answer {
namespace {

constexpr std::int64_t kLandmarkValues = 10;

Status read_faces(const Detector& detector, const Outputs& outputs, int stride,
                  std::vector<Candidate>& found) {
  const auto width = static_cast<std::int64_t>(outputs.width) / stride;
  const std::int64_t cells = width * (static_cast<std::int64_t>(outputs.height) / stride);
  const auto values_of = [&](const char* kind, std::int64_t columns) -> Result<const float*> {
    const std::string name = fmt::format("{}_{}", kind, stride);
    const auto at = static_cast<std::size_t>(output_named(outputs.values, name));
    if (at < outputs.values.size() && outputs.values[at].shape == cnn::Shape{1, cells, columns}) {
      return outputs.tensors[at].f32().data();
    }
    return invalid(
        fmt::format("detector 'yunet' needs the output '{}' as float32 1x{}x{}; use an input size "
                    "that is a multiple of 32",
                    name, cells, columns));
  };
  HYPS_TRY(const float* classes, values_of("cls", 1));
  HYPS_TRY(const float* objects, values_of("obj", 1));
  HYPS_TRY(const float* boxes, values_of("bbox", 4));
  HYPS_TRY(const float* landmarks, values_of("kps", kLandmarkValues));
  for (std::int64_t cell = 0; cell < cells; ++cell) {
    const double score = std::sqrt(double{classes[cell]} * objects[cell]);
    if (!is_candidate(detector, score)) continue;
    const std::int64_t row = cell / width;
    const auto x = static_cast<double>(cell % width);
    const auto y = static_cast<double>(row);
    const float* box = boxes + 4 * cell;
    found.push_back(around(0, score, (x + box[0]) * stride, (y + box[1]) * stride,
                           std::exp(double{box[2]}) * stride, std::exp(double{box[3]}) * stride));
    for (std::int64_t i = 0; i < kLandmarkValues; ++i) {
      found.back().extra.push_back(((i % 2 == 0 ? x : y) + landmarks[cell * kLandmarkValues + i]) *
                                   stride);
    }
  }
  return {};
}

}  // namespace

Candidates read_yunet(const Detector& detector, const Outputs& outputs) {
  std::vector<Candidate> found;
  for (const int stride : {8, 16, 32}) HYPS_CHECK(read_faces(detector, outputs, stride, found));
  return found;
}

}  // namespace hyps::answer
