#include "common/vision/answer/ctc.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <span>

#include "common/vision/answer/not_finite.hpp"
#include "common/vision/types/portable_math.hpp"

namespace hyps::answer {
namespace {

// The softmax of the largest logit, which is `best`.
double best_probability(std::span<const float> logits, double best) {
  double sum = 0;
  for (const float logit : logits) sum += portable::exp(logit - best);
  return 1 / sum;
}

}  // namespace

Result<std::int64_t> ctc_classes(const std::vector<cnn::Value>& outputs) {
  if (!outputs.empty() && outputs[0].type == cnn::DType::f32) {
    const cnn::Shape& shape = outputs[0].shape;
    if (shape.size() == 3 && std::min(shape[0], shape[1]) == 1 && shape[2] > 1) return shape[2];
  }
  return invalid(
      "the task text needs a first output of float32 with the shape 1 x steps x classes, or steps "
      "x 1 x classes");
}

Status check_ctc(const std::vector<cnn::Value>& outputs,
                 const std::vector<std::string>& characters) {
  // Labels lose a final line with a space, and PaddleOCR adds another class for the space.
  constexpr std::int64_t kMaxSpaces = 2;
  HYPS_TRY(const std::int64_t classes, ctc_classes(outputs));
  const std::int64_t spaces = classes - 1 - std::ssize(characters);
  if (!characters.empty() && spaces >= 0 && spaces <= kMaxSpaces) return {};
  return invalid(
      fmt::format("{} characters for {} classes; the task text needs a labels file with one "
                  "character per line, and no line for the blank, which is class 0",
                  characters.size(), classes));
}

Result<Text> decode_ctc(const cnn::Tensor& scores, const std::vector<std::string>& characters) {
  const std::span<const float> all = scores.f32();
  const auto classes = static_cast<std::size_t>(scores.shape.back());
  const bool has_logits = std::ranges::any_of(all, [](float x) { return x < 0 || x > 1.01F; });
  Text read;
  std::vector<double> probabilities;  // For each character, the best of its steps.
  std::size_t previous = 0;
  for (std::size_t at = 0; at < all.size(); at += classes) {
    const auto step = all.subspan(at, classes);
    const auto id = static_cast<std::size_t>(std::ranges::max_element(step) - step.begin());
    if (!std::isfinite(step[id]) ||
        std::ranges::any_of(step, [](float x) { return std::isnan(x); })) {
      return not_finite("the scores of the text are");
    }
    if (id != 0) {
      if (id != previous) {
        const bool is_space = id > characters.size() || characters[id - 1].empty();
        read.text += is_space ? " " : characters[id - 1];
        probabilities.push_back(0);
      }
      const double probability = has_logits ? best_probability(step, step[id]) : step[id];
      probabilities.back() = std::clamp(probability, probabilities.back(), 1.0);
    }
    previous = id;
  }
  if (probabilities.empty()) return read;
  read.score = std::accumulate(probabilities.begin(), probabilities.end(), 0.0) /
               static_cast<double>(probabilities.size());
  return read;
}

}  // namespace hyps::answer
