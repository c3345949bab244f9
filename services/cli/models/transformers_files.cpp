#include "services/cli/models/transformers_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <stdexcept>

#include "common/api/replies/json.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::cli {
namespace {

struct ImageSize {
  int height = 0;
  int width = 0;
  bool is_exact = false;  // Otherwise it is the shorter side.
};

ImageSize image_size(const Json& size) {
  if (size.is_object() && size.contains("height"))
    return {size.at("height").get<int>(), size.at("width").get<int>(), true};
  if (size.is_object() && size.contains("max_height"))
    return {size.at("max_height").get<int>(), size.at("max_width").get<int>(), true};
  const int side = (size.is_object() ? size.at("shortest_edge") : size).get<int>();
  return {side, side};
}

bool is_processor(const Json& processor, const char* family) {
  return processor.value("image_processor_type", processor.value("feature_extractor_type", ""))
      .starts_with(family);
}

// Fast processors write null for what is not set.
Json without_nulls(const Json& value) {
  if (!value.is_object()) return value;
  Json kept = Json::object();
  for (const auto& [key, member] : value.items()) {
    if (!member.is_null()) kept[key] = without_nulls(member);
  }
  return kept;
}

void read_geometry(const Json& processor, TransformersFiles& files) {
  constexpr int kStretchedFrom = 384;  // ConvNeXt's processor crops only smaller inputs.
  const ImageSize size = image_size(processor.at("size"));
  ImageSize input = size;
  int side = size.height;
  bool crops = processor.value("do_center_crop", processor.contains("crop_size"));
  if (crops) input = image_size(processor.at("crop_size"));
  if (const Json share = processor.value("crop_pct", Json()); share.is_number()) {
    crops = side < kStretchedFrom;
    if (crops) side = static_cast<int>(side / std::clamp(share.get<double>(), 0.1, 1.0));
  }
  if (is_processor(processor, "Levit") && !size.is_exact)
    side = static_cast<int>(std::min(side, 1 << 20) * 256.0 / 224);
  files.height = input.height;
  files.width = input.width;
  if (std::min({input.height, input.width, side}) < 1)
    throw std::out_of_range("a size is not positive");
  if (crops) {
    files.side = side;
    files.geometry = {{"resize", size.is_exact ? "stretch" : "shorter_side"},
                      {"center_crop", "true"},
                      {"rounding", "down"}};
  } else if (is_processor(processor, "Owlv2")) {
    files.geometry = {{"resize", "letterbox"},
                      {"place", "corner"},
                      {"pad", files.major_version >= 5 ? "0" : "128"}};
  } else {
    files.geometry = {{"resize", "stretch"}};
  }
}

// Applies a function to one number, or to that of each channel.
template <typename Function>
Json for_each_channel(Json values, Function function) {
  for (Json& value : values) value = function(value.get<double>());
  return values;
}

void read_values(const Json& processor, TransformersFiles& files) {
  const bool normalises = processor.value("do_normalize", processor.contains("image_mean"));
  const bool rescales = processor.value("do_rescale", true);
  Json mean = normalises ? processor.at("image_mean") : Json(0);
  Json deviation = normalises ? processor.at("image_std") : Json(1);
  // EfficientNet's processor has these two.
  if (rescales && processor.value("rescale_offset", false))
    mean = for_each_channel(mean, [](double value) { return value + 1; });
  if (processor.value("include_top", false)) {
    deviation = for_each_channel(processor.at("image_std"),
                                 [&](double value) { return normalises ? value * value : value; });
  }
  files.values = {
      {"channels", processor.value("do_flip_channel_order", false) ? "bgr" : "rgb"},
      {"scale", rescales ? dump(processor.value("rescale_factor", Json(1.0 / 255))) : "1"},
      {"mean", dump(mean)},
      {"deviation", dump(deviation)}};
}

void find_unknown_steps(const Json& processor, TransformersFiles& files) {
  constexpr std::array kKnown{"do_center_crop",   "do_convert_annotations",
                              "do_convert_rgb",   "do_flip_channel_order",
                              "do_normalize",     "do_pad",
                              "do_reduce_labels", "do_rescale",
                              "do_resize"};
  for (const auto& [key, value] : processor.items()) {
    if (key.starts_with("do_") && value == true && std::ranges::count(kKnown, key) == 0)
      files.unknown_steps.push_back(key);
  }
}

void check_settings(const TransformersFiles& files) {
  auto keys = files.geometry_for({1, 3, files.height, files.width});
  keys.insert(files.values.begin(), files.values.end());
  for (const auto& [key, value] : keys) {
    if (!image::parse_preprocess(fmt::format("{}: {}", key, value)))
      throw std::out_of_range(fmt::format("it gives the invalid setting '{}: {}'", key, value));
  }
}

void read_processor(const Json& processor, TransformersFiles& files) {
  read_geometry(processor, files);
  read_values(processor, files);
  find_unknown_steps(processor, files);
  files.is_bilinear = processor.value("resample", Json(2)) == 2;  // It is a filter of Pillow.
  check_settings(files);
  files.processor_file = kProcessorFile;
}

void read_combined_processor(const Json& processor, TransformersFiles& files) {
  if (!processor.contains("image_processor") || !files.values.empty()) return;
  read_processor(processor.at("image_processor"), files);
  files.processor_file = kCombinedProcessorFile;
}

TransformersFiles::Keys task_of_architecture(const std::string& name) {
  const auto has = [&name](const char* part) { return name.find(part) != std::string::npos; };
  if (has("ForImageClassification")) return {{"task", "classify"}};
  if (has("ForSemanticSegmentation")) return {{"task", "semantic"}};
  if (has("ForDepthEstimation")) return {{"task", "tensors"}};
  if (name.ends_with("Model") || name.ends_with("ModelWithProjection")) return {{"task", "embed"}};
  for (const char* family : {"Detr", "Yolos", "TableTransformer"}) {
    if (name == std::string(family) + "ForObjectDetection") return {{"detector", "detr"}};
  }
  for (const char* family : {"RTDetr", "RTDetrV2", "DFine", "ConditionalDetr", "DeformableDetr"}) {
    if (name == std::string(family) + "ForObjectDetection") return {{"detector", "rtdetr"}};
  }
  return {};
}

void add_label(std::string name, TransformersFiles& files) {
  std::ranges::replace(name, '\n', ' ');
  files.labels += name + "\n";
}

// timm keeps its preprocessing and its labels in config.json too.
void read_timm_config(const Json& config, TransformersFiles& files) {
  const Json& usual = config.at("pretrained_cfg");
  files.model_type = "timm";
  files.processor_file = kConfigFile;
  files.channels = usual.at("input_size").at(0).get<int>();
  files.height = usual.at("input_size").at(1).get<int>();
  files.width = usual.at("input_size").at(2).get<int>();
  if (std::min(files.height, files.width) < 1) throw std::out_of_range("a size is not positive");
  const double share = std::clamp(usual.value("crop_pct", 0.875), 0.1, 1.0);
  files.side = static_cast<std::int64_t>(static_cast<double>(files.height) / share);
  files.is_bilinear = usual.value("interpolation", "bilinear") == "bilinear";
  const std::string mode = usual.value("crop_mode", "center");
  if (mode != "center" && mode != "squash") files.unknown_steps.push_back("crop_mode: " + mode);
  files.geometry = {{"resize", mode == "squash" ? "stretch" : "shorter_side"},
                    {"center_crop", "true"},
                    {"rounding", "torchvision"}};
  read_values({{"image_mean", usual.at("mean")}, {"image_std", usual.at("std")}}, files);
  check_settings(files);
  files.task = {{"task", config.value("num_classes", 1) > 0 ? "classify" : "embed"}};
  const Json descriptions = config.value("label_descriptions", Json::object());
  for (const Json& name : config.value("label_names", Json::array()))
    add_label(descriptions.value(name.get<std::string>(), name.get<std::string>()), files);
}

void read_model_config(const Json& config, TransformersFiles& files) {
  if (config.contains("pretrained_cfg")) return read_timm_config(config, files);
  if (!config.contains("model_type")) return;  // Many programs have a file of this name.
  files.model_type = config.at("model_type");
  if (config.value("num_channels", Json()) == 1) files.channels = 1;
  files.major_version = std::strtol(config.value("transformers_version", "").c_str(), nullptr, 10);
  const auto architectures = config.value("architectures", Json());
  if (!architectures.empty())
    files.task = task_of_architecture(architectures.at(0).get<std::string>());
  const std::string problem = config.value("problem_type", "");
  if (files.task.contains("task") && files.task.at("task") == "classify") {
    if (problem == "multi_label_classification") files.task["probability"] = "sigmoid";
    if (problem == "regression") files.task["probability"] = "none";
  }
  const Json names = config.value("id2label", Json::object());
  if (names.value("0", "") == "LABEL_0") return;  // A placeholder.
  for (std::size_t id = 0; id < names.size(); ++id)
    add_label(names.at(std::to_string(id)).get<std::string>(), files);
}

// Brackets in strings count too.
int nesting_of(std::string_view text) {
  int depth = 0;
  int deepest = 0;
  for (const char c : text) {
    if (c == '[' || c == '{') deepest = std::max(deepest, ++depth);
    if ((c == ']' || c == '}') && depth > 0) --depth;
  }
  return deepest;
}

}  // namespace

std::optional<cnn::Shape> TransformersFiles::shape_of(const cnn::Value& open) const {
  if (height <= 0 || width <= 0 || open.shape.size() != 4) return std::nullopt;
  return cnn::Shape{1, channels, height, width};
}

TransformersFiles::Keys TransformersFiles::geometry_for(const cnn::Shape& input) const {
  if (geometry.empty()) return {};
  Keys keys = geometry;
  keys["size"] = std::to_string(std::max(side * input[2] / height, side * input[3] / width));
  return keys;
}

TransformersFiles read_transformers_files(const std::filesystem::path& model,
                                          std::vector<std::string>& warnings) {
  constexpr std::size_t kMaxBytes = 16U << 20U;
  constexpr int kMaxNesting = 100;  // JSON values are copied recursively.
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(model, ignored).parent_path();
  if (folder.filename() == "onnx" && !std::filesystem::exists(folder / kProcessorFile, ignored) &&
      !std::filesystem::exists(folder / kCombinedProcessorFile, ignored))
    folder = folder.parent_path();
  TransformersFiles files;
  for (const auto& [name, read] : {std::pair{kConfigFile, &read_model_config},
                                   {kProcessorFile, &read_processor},
                                   {kCombinedProcessorFile, &read_combined_processor}}) {
    const auto text = read_file(folder / name, kMaxBytes);
    if (!text) continue;
    try {
      if (nesting_of(text->text()) > kMaxNesting)
        throw std::out_of_range("it is nested too deeply");
      TransformersFiles more = files;
      read(without_nulls(parse_json(text->text())), more);
      files = std::move(more);
    } catch (const std::exception& error) {
      warnings.push_back(
          fmt::format("{} is not understood and is ignored: {}", name, error.what()));
    }
  }
  for (const std::string& step : files.unknown_steps)
    warnings.push_back(fmt::format("hyps omits the step '{}' of {}, so the results may differ",
                                   step, files.processor_file));
  return files;
}

}  // namespace hyps::cli
