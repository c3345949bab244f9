#include "common/vision/answer/embedding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace hyps::answer {
namespace {

constexpr std::int64_t kMaxEmbedding = 4096;

bool is_embedding(const cnn::Value& output) {
  const std::int64_t count = cnn::element_count(output.shape);
  return output.type == cnn::DType::f32 && count > 1 && count <= kMaxEmbedding &&
         std::ranges::count(output.shape, count) == 1;
}

}  // namespace

Result<std::size_t> find_embedding(const std::vector<cnn::Value>& outputs) {
  if (std::ranges::count_if(outputs, is_embedding) != 1) {
    return invalid(
        fmt::format("the task embed needs exactly one float32 output of 1 x N, with N from 2 to "
                    "{}; set 'task: tensors' for other outputs",
                    kMaxEmbedding));
  }
  return static_cast<std::size_t>(std::ranges::find_if(outputs, is_embedding) - outputs.begin());
}

Result<std::vector<double>> normalise_embedding(const cnn::Tensor& output) {
  std::vector<double> values(output.f32().begin(), output.f32().end());
  double squares = 0;
  for (const double value : values) squares += value * value;
  if (!std::isfinite(squares)) {
    return invalid("the embedding has NaN or infinite values; check the model's preprocessing");
  }
  if (squares == 0) return values;
  for (double& value : values) value /= std::sqrt(squares);
  return values;
}

}  // namespace hyps::answer
