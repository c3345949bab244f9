#include "common/model/onnx/inline_weights.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/model/onnx/external_data.hpp"

namespace hyps::onnx {
namespace {

// Merges all fields into `message` except those of one number, whose contents go into `left`.
bool merge_without_field(std::string_view bytes, int number, google::protobuf::MessageLite& message,
                         std::vector<std::string_view>& left) {
  using Format = google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream stream(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                                static_cast<int>(bytes.size()));
  const auto position = [&] { return static_cast<std::size_t>(stream.CurrentPosition()); };
  std::string others;
  for (std::size_t begin = 0; begin < bytes.size(); begin = position()) {
    const std::uint32_t tag = stream.ReadTag();
    if (tag != Format::MakeTag(number, Format::WIRETYPE_LENGTH_DELIMITED)) {
      if (!Format::SkipField(&stream, tag)) return false;
      others += bytes.substr(begin, position() - begin);
      continue;
    }
    int length = 0;
    if (!stream.ReadVarintSizeAsInt(&length)) return false;
    left.push_back(bytes.substr(position(), static_cast<std::size_t>(length)));
    if (!stream.Skip(length)) return false;
  }
  return message.MergeFromString(others);
}

bool parse_weight(std::string_view bytes, std::string_view file, ::onnx::TensorProto& weight) {
  std::vector<std::string_view> raw;
  if (!merge_without_field(bytes, ::onnx::TensorProto::kRawDataFieldNumber, weight, raw))
    return false;
  if (raw.empty()) return true;
  const std::string_view data = raw.back();
  const int typed = weight.float_data_size() + weight.int32_data_size() + weight.int64_data_size();
  if (data.size() < kLargeWeightBytes || is_external(weight) || typed > 0) {
    weight.set_raw_data(data.data(), data.size());
  } else {
    set_external_place(
        weight, {kOwnFile, static_cast<std::size_t>(data.data() - file.data()), data.size()});
  }
  return true;
}

}  // namespace

bool parse_leaving_weights(const Blob& bytes, ::onnx::ModelProto& model) {
  std::vector<std::string_view> graphs;
  if (!merge_without_field(bytes.text(), ::onnx::ModelProto::kGraphFieldNumber, model, graphs))
    return false;
  std::vector<std::string_view> weights;
  for (const std::string_view graph : graphs) {
    if (!merge_without_field(graph, ::onnx::GraphProto::kInitializerFieldNumber,
                             *model.mutable_graph(), weights)) {
      return false;
    }
  }
  return std::ranges::all_of(weights, [&](std::string_view weight) {
    return parse_weight(weight, bytes.text(), *model.mutable_graph()->add_initializer());
  });
}

}  // namespace hyps::onnx
