#include "common/model/pretrained/pretrained.hpp"

#include <fmt/format.h>

#include "common/base/json_reader.hpp"
#include "common/base/printable.hpp"
#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

constexpr std::int64_t kMaxSide = 8192;

struct Architecture {
  std::string class_name;
  Outputs (*build)(const Source&);
};

Architecture architecture_of(const nlohmann::json& values) {
  static const std::map<std::string, Outputs (*)(const Source&)> kClasses{
      {"ViTModel", vision_transformer},
      {"ViTForImageClassification", vision_transformer},
      {"DeiTModel", vision_transformer},
      {"DeiTForImageClassification", vision_transformer},
      {"DeiTForImageClassificationWithTeacher", vision_transformer},
      {"Dinov2Model", vision_transformer},
      {"Dinov2ForImageClassification", vision_transformer},
      {"ResNetModel", transformers_resnet},
      {"ResNetForImageClassification", transformers_resnet},
      {"ConvNextModel", transformers_convnext},
      {"ConvNextForImageClassification", transformers_convnext},
      {"SiglipModel", siglip},
      {"SiglipVisionModel", siglip},
      {"SiglipForImageClassification", siglip},
      {"DetrForObjectDetection", detr}};
  if (!values.is_object()) throw invalid("config.json is not a JSON object");
  std::string name = Config(values).text("architecture", "");  // This key is timm's.
  if (is_timm_resnet(name)) return {name, timm_resnet};
  if (is_timm_efficientnet(name)) return {name, timm_efficientnet};
  if (is_timm_convnext(name)) return {name, timm_convnext};
  const auto classes = values.find("architectures");
  if (name.empty() && classes != values.end() && classes->is_array() && !classes->empty() &&
      classes->front().is_string())
    name = classes->front().get<std::string>();
  if (kClasses.contains(name)) return {name, kClasses.at(name)};
  throw Error{ErrorKind::unsupported,
              name.empty() ? "config.json names no architecture"
                           : fmt::format("hyps builds only ViT, DeiT, DINOv2, SigLIP, ResNet, "
                                         "ConvNeXt, DETR, and timm's MobileNetV3 and EfficientNet, "
                                         "and this is a {}",
                                         printable(name.substr(0, 100)))};
}

nlohmann::json values_in(std::string_view config) {
  nlohmann::json values;
  const Status read = read_json(config, values);
  if (!read) throw read.error().about("config.json is not a JSON object");
  return values;
}

cnn::Shape checked_input(const Config& config, cnn::Shape input) {
  if (input.empty()) {
    const std::int64_t side =
        config.count("image_size", config.section("vision_config").count("image_size", 224));
    input = {1, config.count("num_channels", 3), side, side};
  }
  const auto is_extent = [](std::int64_t extent) { return extent >= 1 && extent <= kMaxSide; };
  if (input.size() == 4 && input[0] == 1 && std::ranges::all_of(input, is_extent)) return input;
  throw invalid(fmt::format("the input {} is not of the form 1x3xHEIGHTxWIDTH, with sides up to {}",
                            cnn::to_string(input), kMaxSide));
}

}  // namespace

void Source::accept_timm_config(std::vector<std::string> shown) const {
  config.choice("global_pool", {"avg"});
  config.section("model_args").choice("global_pool", {"avg"});
  shown.insert(shown.end(),
               {"global_pool", "num_classes", "in_chans", "drop_rate", "drop_path_rate"});
  config.require_empty("model_args", shown);
  weights.rename({{"timm_model.", ""}});  // Transformers wraps the model.
}

Status check_architecture(std::string_view config) try {
  architecture_of(values_in(config));
  return {};
} catch (const Error& error) {
  return error;
}

Result<cnn::Graph> build(std::string_view config, const std::vector<Blob>& safetensors,
                         const cnn::Shape& input, const Spill& spill,
                         const cnn::Tensor& classes) try {
  const nlohmann::json values = values_in(config);
  const auto [name, add_layers] = architecture_of(values);
  const cnn::Shape shape = checked_input(Config(values), input);
  Weights weights(safetensors, spill);
  zoo::Builder builder(name, {"pixel_values", cnn::DType::f32, shape}, weights);
  const Outputs outputs = add_layers({Config(values), weights, builder, shape, name, classes});
  weights.check_all_used();
  return builder.finish_folded(outputs);
} catch (const Error& error) {
  return error;
}

}  // namespace hyps::pretrained
