#include "services/cli/models/size_inputs.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/cnn/ops/support/elements.hpp"

namespace hyps::cli {
namespace {

// What an input of this name holds for an image of the model's own size; empty for other names.
std::vector<std::int64_t> size_values(const std::string& name, const cnn::Value& image) {
  const std::size_t axis = image::usual_preprocess({image}).channels_last ? 1 : 2;
  const std::int64_t height = image.shape[axis];
  const std::int64_t width = image.shape[axis + 1];
  if (name == "orig_target_sizes") return {width, height};  // RT-DETR, D-FINE and DEIM.
  if (name == "im_shape") return {height, width};           // PaddleDetection.
  if (name == "scale_factor") return {1, 1};
  return {};
}

cnn::Tensor size_tensor(cnn::DType type, const cnn::Shape& shape,
                        const std::vector<std::int64_t>& values) {
  return cnn::ops::with_element(type, [&](auto element) {
    return cnn::Tensor{type, shape,
                       Blob::of(std::vector<decltype(element)>(values.begin(), values.end()))};
  });
}

bool wants_tensors(const Model& model) {
  const auto said = answer::parse_detector(model.yaml, model.graph.outputs);
  return model.payload.ends_with(".npz") ||
         (said && (said->none || said->task == answer::Task::tensors));
}

void check_given_sizes(Model& model, const cnn::Value& image) {
  for (const auto& [name, given] : model.given.constants) {
    const auto values = size_values(name, image);
    if (values.empty()) continue;
    model.metadata.takes_image_size = true;
    if (size_tensor(given.type, given.shape, values).data.text() == given.data.text()) continue;
    model.warnings.push_back(
        fmt::format("{0} is not [{1}, {2}], so the boxes are scaled twice; omit --input {0}, and "
                    "hyps fills it in",
                    name, values[0], values[1]));
  }
}

}  // namespace

Status fill_size_inputs(Model& model) {
  const std::vector<cnn::Value> inputs = model.graph.inputs;
  const auto image =
      std::ranges::find_if(inputs, [](const auto& input) { return input.shape.size() == 4; });
  const bool has_boxes = std::ranges::any_of(model.graph.outputs, [](const cnn::Value& output) {
    return output.shape.size() >= 2 && (output.shape.back() == 4 || output.shape.back() == 6);
  });
  if (image == inputs.end() || !has_boxes || wants_tensors(model)) return {};
  check_given_sizes(model, *image);
  onnx::GivenInputs given{{}, {{image->name, image->shape}}, model.given.constants};
  for (const cnn::Value& input : inputs) {
    if (input.name == image->name) continue;
    const auto count = static_cast<std::size_t>(cnn::element_count(input.shape));
    const auto values = input.name == kPixelMask ? std::vector<std::int64_t>(count, 1)
                                                 : size_values(input.name, *image);
    if (values.empty() || values.size() != count || model.given.shapes.contains(input.name))
      return {};
    given.constants[input.name] = size_tensor(input.type, input.shape, values);
  }
  if (inputs.size() == 1) return {};
  model.given = std::move(given);
  model.metadata.takes_image_size = true;
  HYPS_TRY(model.graph, onnx::load(model.file, model.given, {}, model.rounding, model.int8));
  return {};
}

}  // namespace hyps::cli
