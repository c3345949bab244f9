// The task `embed`: a vector of length 1, so that a dot product is a cosine.
#pragma once

#include <cstddef>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/task.hpp"

namespace hyps::answer {

// The position of the only output that is a vector, or of the only one with tokens. Errors:
// invalid.
Result<std::size_t> find_embedding(const std::vector<cnn::Value>& outputs, Pooling pooling);

// A vector of zeros stays one. Errors: invalid, if a value is not finite.
Result<std::vector<double>> normalise_embedding(const cnn::Tensor& output, Pooling pooling);

}  // namespace hyps::answer
