// The safetensors format: the length of a header, that header as JSON, and the tensors' bytes.
#pragma once

#include <map>
#include <string>

#include "common/model/cnn/tensor.hpp"

namespace hyps::pretrained {

struct StoredTensor {
  std::string type;  // Such as "F32" or "BF16".
  cnn::Shape shape;
  Blob bytes;  // It is a slice of the file, and may be misaligned.

  [[nodiscard]] bool is_float() const { return type == "F32" || type == "F16" || type == "BF16"; }
};
using StoredTensors = std::map<std::string, StoredTensor>;

// Checks that every tensor lies inside the file, and that a float tensor has its shape's size.
// Errors: invalid.
Result<StoredTensors> parse_safetensors(const Blob& file);

}  // namespace hyps::pretrained
