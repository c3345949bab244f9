#include "services/cli/models/transformers_files.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <stdexcept>

#include "common/api/replies/json.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/json_reader.hpp"
#include "common/base/json_text.hpp"
#include "common/base/printable.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/own_shape.hpp"
#include "services/cli/models/image_processors.hpp"
#include "services/cli/models/processor_classes.hpp"

namespace hyps::cli {
namespace {

// Both libraries write null for what is not set. A switch that is null is off.
Json without_nulls(const Json& value) {
  if (!value.is_object()) return value;
  Json kept = Json::object();
  for (const auto& [key, member] : value.items()) {
    if (!member.is_null()) kept[key] = without_nulls(member);
    if (member.is_null() && key.starts_with("do_")) kept[key] = false;
  }
  return kept;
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

void read_task(const Json& config, std::size_t classes, TransformersFiles& files) {
  if (const auto names = config.value("architectures", Texts()); !names.empty())
    files.task = task_of_architecture(names[0]);
  if (!files.task.contains("task") || files.task.at("task") != "classify") return;
  const std::string problem = config.value("problem_type", "");
  if (problem == "multi_label_classification" || classes == 1)
    files.task["probability"] = "sigmoid";
  if (problem == "regression") files.task["probability"] = "none";
}

// `names` is a list, or a map from the classes' numbers, which may have gaps. A name may be a
// number. Names that are all the placeholders of Transformers count as none.
std::string labels_of(const Json& names, std::size_t classes, const Json& descriptions) {
  if (!names.is_structured()) throw std::out_of_range("its labels are neither a list nor a map");
  if (classes > answer::kMaxLabels) throw std::out_of_range("it has too many labels");
  const auto text_of = [](const Json& name) {
    return name.is_string() ? name.get<std::string>() : dump(name);
  };
  std::string labels;
  bool has_names = false;
  for (std::size_t id = 0; id < classes; ++id) {
    std::string name =
        text_of(names.is_array() ? names.at(id) : names.value(std::to_string(id), Json("")));
    if (descriptions.contains(name)) name = text_of(descriptions[name]);
    std::ranges::replace(name, '\n', ' ');
    const bool is_blank = name.find_first_not_of(" \r") == std::string::npos;
    has_names |= !is_blank && name != fmt::format("LABEL_{}", id);
    labels += (is_blank ? fmt::format("class {}", id) : name) + "\n";
  }
  return has_names ? labels : "";
}

// timm keeps its preprocessing in config.json too. Old files and Optimum's exports have it at the
// top level.
void read_timm_config(const Json& json, TransformersFiles& files) {
  const Json processor = json.value("pretrained_cfg", json);
  Json config = processor;
  config.update(json);
  const Json names = config.value("label_names", config.value("labels", Json::array()));
  const std::size_t classes = config.value("num_classes", names.empty() ? 1000 : names.size());
  files.model_type = "timm";
  files.task = {{"task", classes > 0 ? "classify" : "embed"}};
  read_task(config, classes, files);
  if (files.task != TransformersFiles::Keys{{"task", "embed"}}) {
    files.labels = labels_of(names, names.is_array() ? names.size() : classes,
                             config.value("label_descriptions", Json()));
  }
  files.processor_file = kConfigFile;
  read_timm_processor(processor, files);
}

void read_model_config(const Json& json, TransformersFiles& files) {
  if (json.contains("pretrained_cfg") ||
      (json.contains("architecture") && json.contains("input_size")))
    return read_timm_config(json, files);
  if (!json.contains("model_type")) return;  // Many programs have a file of this name.
  files.model_type = json.at("model_type");
  if (json.value("num_channels", Json()) == 1) files.channels = 1;
  files.major_version = std::strtol(text_in(json, "transformers_version").c_str(), nullptr, 10);
  // Transformers has as many classes as names, even if their numbers do not begin at 0.
  const Json names = json.value("id2label", Json::object());
  read_task(json, names.size(), files);
  files.labels = labels_of(names, names.size(), Json());
}

// Returns null if there is no such file.
Json json_beside(const std::filesystem::path& model, const char* name) {
  constexpr std::size_t kMaxBytes = 16U << 20U;
  std::error_code ignored;
  const auto is_there = [&](const std::filesystem::path& path) {
    return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
  };
  std::filesystem::path folder = std::filesystem::absolute(model, ignored).parent_path();
  if (folder.filename() == "onnx" && !is_there(folder / name)) folder = folder.parent_path();
  if (!is_there(folder / name)) return nullptr;
  const auto text = read_file(folder / name, kMaxBytes);
  if (!text) throw std::runtime_error(text.error().message);
  Json values;
  const Status read = read_json(text->text(), values);
  if (!read) throw std::runtime_error(read.error().message);
  return without_nulls(values);
}

}  // namespace

void TransformersFiles::keep_proportions() {
  geometry = {{"resize", "shorter_side"},
              {"size", std::to_string(height)},
              {"max_size", std::to_string(max_side)}};
  width = max_side + image::kSpareColumns;
}

bool TransformersFiles::apply_to(const std::vector<cnn::Value>& inputs) const {
  return inputs.size() == 1 && inputs[0].type == cnn::DType::f32 && inputs[0].shape.size() == 4 &&
         inputs[0].shape[1] == channels;
}

Status TransformersFiles::check(const std::vector<cnn::Value>& inputs,
                                const std::string& yaml) const {
  if (problems.empty() || !apply_to(inputs)) return {};
  const auto stated = answer::stated_keys(yaml);
  if (!stated) return {};  // A malformed file has its own error.
  const auto& keys = stated->names;
  const bool has_values = !values.empty() || keys.contains("mean") || keys.contains("scale");
  if (keys.contains("keras") || keys.contains("preprocessing") ||
      (keys.contains("resize") && has_values))
    return {};
  return invalid(fmt::format(
      "{}. To use the model anyway, name a kind with --preprocess, or set {} in its YAML file",
      printable(fmt::format("{}", fmt::join(problems, "; "))),
      has_values ? "resize" : "resize, scale, mean and deviation"));
}

std::optional<cnn::Shape> TransformersFiles::shape_of(const cnn::Value& open) const {
  if (height <= 0 || width <= 0 || open.shape.size() != 4) return std::nullopt;
  return cnn::Shape{1, channels, height, width};
}

TransformersFiles::Keys TransformersFiles::geometry_for(const cnn::Shape& input) const {
  if (geometry.empty()) return {};
  const double factor = std::max(static_cast<double>(input[2]) / static_cast<double>(height),
                                 static_cast<double>(input[3]) / static_cast<double>(width));
  Keys keys = geometry;
  keys.emplace("size", std::to_string(static_cast<std::int64_t>(side * factor)));
  return keys;
}

TransformersFiles read_transformers_files(const std::filesystem::path& model) {
  TransformersFiles files;
  const auto read = [&](const char* name, const auto& use) {
    try {
      use(json_beside(model, name));
    } catch (const std::exception& error) {
      files.problems.push_back(fmt::format("cannot read {}: {}", name, error.what()));
    }
  };
  read(kConfigFile, [&](const Json& json) { read_model_config(json, files); });
  bool has_processor = false;
  const auto use_processor = [&](const char* name, const Json& json) {
    has_processor = true;
    if (text_in(json, "image_processor_type") == "TimmWrapperImageProcessor") return;
    files.processor_file = name;
    read_image_processor(json, files);
  };
  read(kCombinedProcessorFile, [&](const Json& json) {
    if (json.contains("image_processor"))
      use_processor(kCombinedProcessorFile, json.at("image_processor"));
  });
  if (has_processor) return files;
  read(kProcessorFile, [&](const Json& json) {
    if (!json.is_null()) use_processor(kProcessorFile, json);
  });
  // The models of DETR's family share their class's defaults. Those of other classes differ.
  if (!has_processor && files.channels == 3 &&
      processor_defaults(processor_class("", files.model_type)).contains("max_size"))
    use_processor(kConfigFile, Json::object());
  return files;
}

}  // namespace hyps::cli
