#include "common/vision/answer/embedding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/vision/answer/not_finite.hpp"

namespace hyps::answer {
namespace {

constexpr std::int64_t kMaxEmbedding = 4096;

bool is_embedding(const cnn::Value& output) {
  const std::int64_t count = cnn::element_count(output.shape);
  return output.type == cnn::DType::f32 && count > 1 && count <= kMaxEmbedding &&
         std::ranges::count(output.shape, count) == 1;
}

// Whether the output has the shape 1 x tokens x N.
bool holds_tokens(const cnn::Value& output) {
  const cnn::Shape& shape = output.shape;
  return output.type == cnn::DType::f32 && shape.size() == 3 && shape[0] == 1 && shape[1] > 1 &&
         shape[2] > 1 && shape[2] <= kMaxEmbedding;
}

}  // namespace

Result<std::size_t> find_embedding(const std::vector<cnn::Value>& outputs, Pooling pooling) {
  const bool takes_vector = pooling == Pooling::usual && std::ranges::any_of(outputs, is_embedding);
  const auto is_wanted = takes_vector ? is_embedding : holds_tokens;
  if (std::ranges::count_if(outputs, is_wanted) != 1) {
    return invalid(fmt::format(
        "the task embed needs exactly one float32 output of {}1 x tokens x N, with N from 2 to "
        "{}; set 'task: tensors' for other outputs",
        pooling == Pooling::usual ? "1 x N or " : "", kMaxEmbedding));
  }
  return static_cast<std::size_t>(std::ranges::find_if(outputs, is_wanted) - outputs.begin());
}

Result<std::vector<double>> normalise_embedding(const cnn::Tensor& output, Pooling pooling) {
  const auto all = output.f32();
  const bool has_tokens = holds_tokens({"", output.type, output.shape});
  std::vector<double> values(has_tokens ? static_cast<std::size_t>(output.shape[2]) : all.size());
  // Once it is normalised, the sum of the tokens is their mean.
  for (std::size_t i = 0; i < (pooling == Pooling::mean ? all.size() : values.size()); ++i)
    values[i % values.size()] += all[i];
  double squares = 0;
  for (const double value : values) squares += value * value;
  if (!std::isfinite(squares)) {
    return not_finite("the embedding has", " values");
  }
  if (squares == 0) return values;
  for (double& value : values) value /= std::sqrt(squares);
  return values;
}

}  // namespace hyps::answer
