#include <limits>

#include "common/model/onnx/external_data.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/onnx/parsed_size.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

Result<cnn::Tensor> parse_tensor(const Blob& bytes) {
  const Error malformed = invalid("not an ONNX tensor, or truncated");
  if (bytes.empty() || bytes.size() > std::numeric_limits<int>::max()) return malformed;
  HYPS_TRY(const bool is_message,
           can_parse(bytes, *::onnx::TensorProto::descriptor(), kTensorAllowance));
  ::onnx::TensorProto proto;
  if (!is_message || !proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return malformed;
  if (is_external(proto)) {
    return Error{ErrorKind::invalid, "a standalone tensor cannot have external data"};
  }
  return take_inline_tensor(proto);
}

std::string to_tensor_proto(const cnn::Tensor& tensor, const std::string& name) {
  ::onnx::TensorProto proto;
  fill_inline(tensor, name, proto);
  return proto.SerializeAsString();
}

}  // namespace hyps::onnx
