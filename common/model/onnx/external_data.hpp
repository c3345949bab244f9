// External weight files: their paths checked, mapped once each, sliced.
#pragma once

#include <onnx/onnx_pb.h>

#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

// Where a tensor's bytes are, as its message says.
struct ExternalPlace {
  std::string location;  // relative, without ".."
  std::size_t offset = 0;
  std::optional<std::size_t> length;
};

bool is_external(const ::onnx::TensorProto& proto);
Result<ExternalPlace> external_place(const ::onnx::TensorProto& proto);
void set_external_place(::onnx::TensorProto& proto, const ExternalPlace& place);

class ExternalFiles {
 public:
  // No file outside the model's folder is ever opened.
  explicit ExternalFiles(std::filesystem::path model, bool keep_fp16 = false)
      : model_(std::move(model)), keep_fp16_(keep_fp16) {}

  // With `keep_fp16`, a large fp16 weight keeps its type. Attributes never do.
  Result<cnn::Tensor> tensor(const ::onnx::TensorProto& proto, bool is_weight = false);

 private:
  Result<Blob> mapped(const std::string& location);

  std::filesystem::path model_;
  bool keep_fp16_;
  std::map<std::string, Blob> files_;  // by location
};

}  // namespace hyps::onnx
