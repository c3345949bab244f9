#include "common/plan/bundle/fast.hpp"

#include <algorithm>

#include "common/model/onnx/onnx.hpp"

namespace hyps::bundle {
namespace {

constexpr const char* kInt8File = "fast.onnx";
constexpr int kMaxStride = 1024;

bool is_same_value(const cnn::Value& a, const cnn::Value& b) {
  return a.name == b.name && a.type == b.type && a.shape == b.shape;
}

}  // namespace

Status write_fast(const Fast& fast, const std::filesystem::path& folder,
                  protocol::ModelSpec& spec) {
  spec.fast = true;
  spec.stride = fast.stride;
  return fast.int8 ? onnx::save(*fast.int8, folder / kInt8File, "fast.bin") : Status();
}

Result<std::optional<Fast>> read_fast(const std::filesystem::path& folder,
                                      const protocol::ModelSpec& spec, const cnn::Graph& network) {
  if (!spec.fast) return std::optional<Fast>();
  if (spec.stride < 0 || spec.stride > kMaxStride || network.inputs.size() != 1 ||
      network.inputs[0].shape.size() != 4) {
    return invalid("the settings of --fast do not fit the model; deploy it again");
  }
  Fast fast{spec.stride};
  if (std::error_code absent; !std::filesystem::exists(folder / kInt8File, absent))
    return std::optional(fast);
  HYPS_TRY(cnn::Graph int8, onnx::load(folder / kInt8File));
  if (!std::ranges::equal(int8.inputs, network.inputs, is_same_value) ||
      !std::ranges::is_permutation(int8.outputs, network.outputs, is_same_value)) {
    return invalid("fast.onnx belongs to another model; deploy the model again");
  }
  int8.outputs = network.outputs;
  int8.adapts = network.adapts;
  fast.int8 = std::move(int8);
  return std::optional(std::move(fast));
}

}  // namespace hyps::bundle
