// Parses a model without copying the weights that lie inside its file.
#pragma once

#include <onnx/onnx_pb.h>

#include <cstddef>

#include "common/base/blob.hpp"

namespace hyps::onnx {

// The weights of smaller files may be copied into memory, and so may smaller weights.
inline constexpr std::size_t kLargeFileBytes = std::size_t{32} << 20U;
inline constexpr std::size_t kLargeWeightBytes = std::size_t{64} << 10U;

// As the location of external data, this stands for the model's own file.
inline constexpr const char* kOwnFile = "\t";

// Like ParseFromArray, but large initializers with `raw_data` become external data in kOwnFile.
// REQUIRES: can_parse() accepted the bytes.
bool parse_leaving_weights(const Blob& bytes, ::onnx::ModelProto& model);

}  // namespace hyps::onnx
