#include "common/plan/bundle/fast.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/model/onnx/onnx.hpp"

namespace hyps::bundle {
namespace {

constexpr const char* kInt8File = "fast.onnx";
constexpr int kMaxStride = 1024;

bool is_same_value(const cnn::Value& a, const cnn::Value& b) {
  return a.name == b.name && a.type == b.type && a.shape == b.shape;
}

}  // namespace

Status write_fast(const Fast& fast, const std::filesystem::path& folder) {
  if (fast.int8) HYPS_CHECK(onnx::save(*fast.int8, folder / kInt8File, "fast.bin"));
  const nlohmann::json settings{{"stride", fast.stride}, {"int8", fast.int8.has_value()}};
  return write_file(folder / protocol::kFastFile, settings.dump() + "\n");
}

Result<std::optional<Fast>> read_fast(const std::filesystem::path& folder,
                                      const cnn::Graph& network) {
  std::error_code absent;
  if (!std::filesystem::exists(folder / protocol::kFastFile, absent)) return std::optional<Fast>();
  HYPS_TRY(const Blob text, read_file(folder / protocol::kFastFile, 4096));
  nlohmann::json settings = parse_json_or_discard(text.text());
  if (!settings.is_object() || !settings["stride"].is_number_unsigned() ||
      settings["stride"] > kMaxStride || network.inputs.size() != 1 ||
      network.inputs[0].shape.size() != 4) {
    return invalid("fast.json is malformed; deploy the model again");
  }
  Fast fast{settings["stride"].get<int>()};
  if (settings["int8"] != true) return std::optional(fast);
  HYPS_TRY(cnn::Graph int8, onnx::load(folder / kInt8File));
  if (!std::ranges::equal(int8.inputs, network.inputs, is_same_value) ||
      !std::ranges::is_permutation(int8.outputs, network.outputs, is_same_value)) {
    return invalid("fast.onnx belongs to another model; deploy the model again");
  }
  int8.outputs = network.outputs;
  fast.int8 = std::move(int8);
  return std::optional(std::move(fast));
}

}  // namespace hyps::bundle
