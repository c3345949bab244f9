#include "common/plan/planning/wire.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

constexpr std::int64_t kMinCompressedBytes = 64 << 10;

constexpr std::array<std::string_view, 8> kOnlyMoves{"Reshape",   "Flatten", "Transpose", "Squeeze",
                                                     "Unsqueeze", "Slice",   "Split",     "Pad"};

double part_made_by(const cnn::Graph& graph, const cnn::Node& node, const MapParts& parts) {
  if (node.op == "Quantise" || node.op == "IntegerConv") return tuning::kEightBitSize;
  if (node.op == "Relu" || node.op == "Clip")
    return tuning::kSizeAfterRelu;  // up to 6, nearly always
  const auto before = parts.find(node.inputs.empty() ? "" : node.inputs.front());
  if (before == parts.end()) return tuning::kDenseSize;
  if (node.op == "MaxPool")
    return before->second < tuning::kDenseSize ? tuning::kSizeAfterPooling : tuning::kDenseSize;
  if (std::find(kOnlyMoves.begin(), kOnlyMoves.end(), node.op) != kOnlyMoves.end()) {
    return before->second;
  }
  if (node.op != "Concat") return tuning::kDenseSize;
  double sent = 0;
  double all = 0;
  for (const std::string& input : node.inputs) {
    const auto part = parts.find(input);
    if (part == parts.end()) continue;
    const auto bytes = static_cast<double>(graph.value(input).bytes());
    sent += bytes * part->second;
    all += bytes;
  }
  return all > 0 ? sent / all : tuning::kDenseSize;
}

}  // namespace

MapParts map_parts_of(const cnn::Graph& graph) {
  MapParts parts;
  for (const auto& input : graph.inputs) parts[input.name] = tuning::kDecodedImageSize;
  for (const cnn::Node& node : graph.nodes) {
    const double part = part_made_by(graph, node, parts);
    for (const std::string& output : node.outputs) parts[output] = part;
  }
  for (auto& [tensor, part] : parts) {
    const auto map = graph.values.find(tensor);
    if (map != graph.values.end() && map->second.bytes() < kMinCompressedBytes) part = 1;
  }
  return parts;
}

void take_map_parts(const cnn::Graph& graph, std::vector<Device>& devices) {
  const auto parts = std::make_shared<MapParts>(map_parts_of(graph));
  if (const protocol::ObservedCosts* observed = observations_of(graph, devices)) {
    for (const auto& [tensor, ratio] : observed->maps) {
      if (ratio > 0 && ratio <= 1) (*parts)[tensor] = ratio;
    }
  }
  for (Device& device : devices) device.map_parts = parts;
}

double part_on_its_way(const cnn::Value& map, const Device& device) {
  if (!device.map_parts || (map.type == cnn::DType::u8 && !map.shape.empty())) return 1;
  const std::string& tensor = map.name;
  auto known = device.map_parts->find(tensor);
  // Of tiles, slices and bands that of the whole.
  if (known == device.map_parts->end()) {
    known = device.map_parts->find(tensor.substr(0, tensor.rfind('#')));
  }
  return known == device.map_parts->end() ? 1 : known->second;
}

double stored_bytes_of(const cnn::Value& map, const Device& device) {
  const auto bytes = static_cast<double>(map.bytes());
  if (map.bytes() < kMinCompressedBytes || map.type != cnn::DType::f32) return bytes;
  if (device.map_parts) return bytes * part_on_its_way(map, device);
  return bytes * (map.shape.size() == 4 ? tuning::kSizeAfterRelu : tuning::kDenseSize);
}

double moving_s(double bytes, double part, double byte_s) {
  return bytes * byte_s * (byte_s * tuning::kFastLinkRate > 1 ? part : 1);
}

}  // namespace hyps::planning
