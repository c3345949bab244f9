#include "services/cli/models/transformers_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <stdexcept>
#include <tuple>

#include "common/api/replies/json.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::cli {

// The keys that hyps reads, with their libraries' defaults. A Json has several forms, or is null
// if the key is absent.
namespace hf {

struct Processor {
  std::string image_processor_type, feature_extractor_type;
  Json size, crop_size, do_center_crop, crop_pct;
  Json image_mean, image_std, do_normalize;
  Json rescale_factor = 1.0 / 255;
  Json resample = 2;  // Pillow's bilinear filter.
  bool do_rescale = true, do_flip_channel_order = false;
  bool rescale_offset = false, include_top = false;  // EfficientNet's processor has these two.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Processor, image_processor_type,
                                                feature_extractor_type, size, crop_size,
                                                do_center_crop, crop_pct, image_mean, image_std,
                                                do_normalize, rescale_factor, resample, do_rescale,
                                                do_flip_channel_order, rescale_offset, include_top)

struct Config {
  std::string model_type, transformers_version, problem_type;
  std::vector<std::string> architectures;
  Json num_channels, id2label = Json::object();
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Config, model_type, transformers_version,
                                                problem_type, architectures, num_channels, id2label)

struct TimmProcessor {
  Json input_size, mean, std;
  double crop_pct = 0.875;
  std::string interpolation = "bilinear", crop_mode = "center";
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(TimmProcessor, input_size, mean, std, crop_pct,
                                                interpolation, crop_mode)

struct TimmConfig {
  TimmProcessor pretrained_cfg;
  int num_classes = 1;
  std::vector<std::string> label_names;
  Json label_descriptions = Json::object();
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(TimmConfig, pretrained_cfg, num_classes,
                                                label_names, label_descriptions)

}  // namespace hf

namespace {

Json needed_key(const Json& value, const char* key) {
  if (value.is_null()) throw std::out_of_range(fmt::format("it lacks the key '{}'", key));
  return value;
}

// Without its switch, a step runs if its setting is given.
bool runs_step(const Json& is_on, const Json& setting) {
  return is_on.is_null() ? !setting.is_null() : is_on.get<bool>();
}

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

bool is_processor(const hf::Processor& processor, const char* family) {
  const std::string& type = processor.image_processor_type;
  return (type.empty() ? processor.feature_extractor_type : type).starts_with(family);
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

void read_geometry(const hf::Processor& processor, TransformersFiles& files) {
  constexpr int kStretchedFrom = 384;  // ConvNeXt's processor crops only smaller inputs.
  const ImageSize size = image_size(needed_key(processor.size, "size"));
  ImageSize input = size;
  int side = size.height;
  bool crops = runs_step(processor.do_center_crop, processor.crop_size);
  if (crops) input = image_size(needed_key(processor.crop_size, "crop_size"));
  if (const Json& share = processor.crop_pct; share.is_number()) {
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

void read_values(const hf::Processor& processor, TransformersFiles& files) {
  const bool normalises = runs_step(processor.do_normalize, processor.image_mean);
  Json mean = normalises ? needed_key(processor.image_mean, "image_mean") : Json(0);
  Json deviation = normalises ? needed_key(processor.image_std, "image_std") : Json(1);
  if (processor.do_rescale && processor.rescale_offset)
    mean = for_each_channel(mean, [](double value) { return value + 1; });
  if (processor.include_top) {
    deviation = for_each_channel(needed_key(processor.image_std, "image_std"),
                                 [&](double value) { return normalises ? value * value : value; });
  }
  files.values = {{"channels", processor.do_flip_channel_order ? "bgr" : "rgb"},
                  {"scale", processor.do_rescale ? dump(processor.rescale_factor) : "1"},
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

void read_processor(const Json& json, TransformersFiles& files) {
  const auto processor = json.get<hf::Processor>();
  read_geometry(processor, files);
  read_values(processor, files);
  find_unknown_steps(json, files);
  files.is_bilinear = processor.resample == 2;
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
void read_timm_config(const hf::TimmConfig& config, TransformersFiles& files) {
  const hf::TimmProcessor& usual = config.pretrained_cfg;
  files.model_type = "timm";
  files.processor_file = kConfigFile;
  std::tie(files.channels, files.height, files.width) =
      needed_key(usual.input_size, "input_size").get<std::tuple<int, int, int>>();
  if (std::min(files.height, files.width) < 1) throw std::out_of_range("a size is not positive");
  const double share = std::clamp(usual.crop_pct, 0.1, 1.0);
  files.side = static_cast<std::int64_t>(static_cast<double>(files.height) / share);
  files.is_bilinear = usual.interpolation == "bilinear";
  const std::string& mode = usual.crop_mode;
  if (mode != "center" && mode != "squash") files.unknown_steps.push_back("crop_mode: " + mode);
  files.geometry = {{"resize", mode == "squash" ? "stretch" : "shorter_side"},
                    {"center_crop", "true"},
                    {"rounding", "torchvision"}};
  hf::Processor processor;
  processor.image_mean = needed_key(usual.mean, "mean");
  processor.image_std = needed_key(usual.std, "std");
  read_values(processor, files);
  check_settings(files);
  files.task = {{"task", config.num_classes > 0 ? "classify" : "embed"}};
  for (const std::string& name : config.label_names)
    add_label(config.label_descriptions.value(name, name), files);
}

void read_model_config(const Json& json, TransformersFiles& files) {
  if (json.contains("pretrained_cfg")) return read_timm_config(json.get<hf::TimmConfig>(), files);
  if (!json.contains("model_type")) return;  // Many programs have a file of this name.
  const auto config = json.get<hf::Config>();
  files.model_type = config.model_type;
  if (config.num_channels == 1) files.channels = 1;
  files.major_version = std::strtol(config.transformers_version.c_str(), nullptr, 10);
  if (!config.architectures.empty()) files.task = task_of_architecture(config.architectures[0]);
  if (files.task.contains("task") && files.task.at("task") == "classify") {
    if (config.problem_type == "multi_label_classification") files.task["probability"] = "sigmoid";
    if (config.problem_type == "regression") files.task["probability"] = "none";
  }
  const Json& names = config.id2label;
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
