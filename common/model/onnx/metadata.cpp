#include "common/model/onnx/metadata.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <limits>
#include <set>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/model/onnx/model_file.hpp"
#include "common/model/onnx/parsed_size.hpp"

namespace hyps::onnx {
namespace {

DeclaredValue declaration_of(const ::onnx::ValueInfoProto& info) {
  const auto& tensor = info.type().tensor_type();
  const std::string type = lower_case(::onnx::TensorProto::DataType_Name(tensor.elem_type()));
  DeclaredValue value{info.name(), type == "float" ? "float32" : type, {}};
  for (const auto& extent : tensor.shape().dim()) {
    value.shape.push_back(extent.has_dim_value() ? extent.dim_value() : -1);
  }
  return value;
}

}  // namespace

std::map<std::string, std::string> read_metadata(const std::filesystem::path& file) {
  using Wire = google::protobuf::internal::WireFormatLite;
  const auto bytes = map_file(file);
  if (!bytes || bytes->size() > std::numeric_limits<int>::max()) return {};
  const auto is_message = can_parse(*bytes, *::onnx::ModelProto::descriptor(), kModelAllowance);
  if (!is_message || !*is_message) return {};
  google::protobuf::io::CodedInputStream stream(
      reinterpret_cast<const std::uint8_t*>(bytes->data()), static_cast<int>(bytes->size()));
  const auto wanted =
      Wire::MakeTag(::onnx::ModelProto::kMetadataPropsFieldNumber, Wire::WIRETYPE_LENGTH_DELIMITED);
  std::map<std::string, std::string> properties;
  while (const auto tag = stream.ReadTag()) {
    if (tag != wanted) {
      if (!Wire::SkipField(&stream, tag)) break;
      continue;
    }
    std::string field;
    ::onnx::StringStringEntryProto entry;
    if (!Wire::ReadBytes(&stream, &field) || !entry.ParseFromString(field)) break;
    properties[entry.key()] = entry.value();
  }
  return properties;
}

Result<Signature> read_signature(const std::filesystem::path& file) {
  HYPS_TRY(const auto model, read_model(file));
  std::set<std::string> weights;
  for (const auto& weight : model.graph().initializer()) weights.insert(weight.name());
  Signature signature;
  for (const auto& input : model.graph().input()) {
    if (!weights.contains(input.name())) signature.inputs.push_back(declaration_of(input));
  }
  for (const auto& output : model.graph().output()) {
    signature.outputs.push_back(declaration_of(output));
  }
  return signature;
}

}  // namespace hyps::onnx
