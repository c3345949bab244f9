// Decides how a model's images and outputs are read, from the files that model_files.cpp has
// loaded.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/yaml/yaml_reader.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/preprocessing.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/yaml.hpp"
#include "common/vision/types/groups.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {
namespace {

// A user who states these has decided what the outputs mean, whatever the other files say.
bool states_outputs(const answer::StatedKeys& stated) {
  return stated.names.contains("task") || stated.names.contains("detector");
}

// Prefers the labels file to the metadata. `labels_text` becomes one plain name per line.
Status choose_labels(const answer::StatedKeys& stated, Model& model) {
  const auto fit = [&model](const std::vector<std::string>& names) {
    answer::Reader reader = model.reader;
    reader.labels = names;
    if (reader.detector) reader.detector->classes.clear();
    return answer::check(reader, model.graph.outputs).ok();
  };
  const auto& detector = model.reader.detector;
  std::vector<std::string> names;
  if (model.labels_path == kConfigFile) {
    names = answer::parse_labels(model.labels_text);  // A number is part of its name there.
  } else if (!model.labels_text.empty()) {
    const auto lines = answer::parse_labels(model.labels_text);
    names = answer::numbered_labels(lines);
    // In "1 euro", "2 euros" the numbers are part of the names.
    if (!names.empty() && names[0].empty() && !fit(names)) names.clear();
  } else if (detector && detector->family == answer::Family::yunet) {
    names = {"face"};
    model.labels_source = "yunet defaults";
  } else if (fit(model.metadata.names)) {
    names = model.metadata.names;
    model.labels_source = names.empty() ? "" : "metadata";
  } else if (!states_outputs(stated)) {
    return invalid(fmt::format(
        "the names in the model's metadata do not fit its outputs; add a labels file, or set "
        "'task' or 'detector' in {} to do without them",
        model.yaml_name));
  } else {
    model.labels_source.clear();
  }
  if (!names.empty()) model.labels_text = fmt::format("{}\n", fmt::join(names, "\n"));
  model.reader.labels = answer::parse_labels(model.labels_text);
  return {};
}

Status check_metadata(const answer::StatedKeys& stated, const Model& model) {
  for (const std::string& key : model.metadata.unreadable) {
    if (states_outputs(stated) || (key == "names" && !model.labels_text.empty())) continue;
    return invalid(fmt::format(
        "'{}' in the model's metadata is not understood; set 'task' or 'detector' in {} to do "
        "without it",
        key, model.yaml_name));
  }
  return {};
}

// Refuses the user's keys if they ask for a resizing that the other settings rule out.
Status check_resizing_keys(const answer::StatedKeys& stated, const Model& model) {
  using Resize = image::Preprocess::Resize;
  const image::Preprocess& settings = model.preprocess;
  const auto states = [&](const char* key) {
    return stated.names.contains(key) && !model.inherited.contains(key);
  };
  for (const char* key : {"pad", "place"}) {
    if (states(key) && !states("resize") && settings.resize != Resize::letterbox)
      return invalid(fmt::format("the key {} needs 'resize: letterbox'", key));
  }
  const int size = settings.size.value_or(0);
  if (!states("size") || size == 0 || !answer::takes_one_image(model.graph)) return {};
  if (settings.resize == Resize::none)
    return invalid("the key size has no effect with 'resize: none'; remove one");
  const cnn::Shape& shape = model.graph.inputs[0].shape;
  if (settings.resize != Resize::letterbox || size == std::ranges::max(shape)) return {};
  return invalid(fmt::format(
      "'size: {}' has no effect, because a letterbox fills the input of {}; remove it, or set "
      "'input' or another 'resize'",
      size, cnn::to_string(shape)));
}

Status read_reading(const answer::StatedKeys& stated, Model& model) {
  const std::string& yaml = model.yaml;
  HYPS_TRY(const answer::Resolved resolved,
           answer::resolve(model.graph, model.metadata, yaml,
                           answer::parse_labels(model.labels_text).size()));
  model.reader = resolved.reader;
  if (model.reader.detector) {
    HYPS_CHECK(answer::classes_of(*model.reader.detector, model.graph.outputs));
  }
  model.family = resolved.family;
  model.recognised = resolved.inferred && (model.reader.detector || model.reader.task);
  model.kind_keys = resolved.kind_keys;
  for (const std::string& warning : resolved.warnings) {
    model.warnings.push_back(model.yaml_name + ": " + warning);
  }
  model.guessed = resolved.guessed;
  image::Preprocess usual = resolved.defaults;
  HYPS_TRY(const image::Preprocess as_stored, image::parse_preprocess(yaml, usual));
  usual.upright = true;
  usual.scales_jpeg = model.is_fast;
  HYPS_TRY(model.preprocess, image::parse_preprocess(yaml, usual));
  model.graph.adapts = model.preprocess.max_size > 0;
  if (model.graph.adapts && !model.transformers.geometry.contains("max_size"))
    return invalid("the key max_size needs a DETR that hyps builds, and no key resize or size");
  model.turns_unasked = model.preprocess.upright && !as_stored.upright;
  if (model.preprocess.resize == image::Preprocess::Resize::stretch && !model.preprocess.size)
    model.preprocess.size = 0;
  return check_resizing_keys(stated, model);
}

// Appending keeps the line numbers in errors, but only a plain list of keys can be continued.
// REQUIRES: the YAML is valid, and `lines` state only inherited keys that it lacks.
void append_keys(const std::string& lines, Model& model) {
  const auto appended = answer::stated_keys(model.yaml + "\n" + lines);
  if (!appended || !appended->names.contains(lines.substr(0, lines.find(':')))) {
    YAML::Node root = parse_yaml_document(model.yaml);
    root.SetStyle(YAML::EmitterStyle::Block);
    model.yaml = root.IsMap() ? YAML::Dump(root) : "";
  }
  model.yaml += "\n" + lines;
}

// Makes the kind that --preprocess names a key of the YAML.
Status state_kind(Model& model) {
  HYPS_TRY(const answer::StatedKeys stated, answer::stated_keys(model.yaml));
  if (model.kind.empty() || model.kind == stated.kind) {
    model.kind = stated.kind;
    return {};
  }
  for (const char* key : {"preprocessing", "keras", "scale", "mean", "deviation"}) {
    if (!stated.names.contains(key)) continue;
    return invalid(
        fmt::format("its key {} would override --preprocess {}; remove one", key, model.kind));
  }
  append_keys("preprocessing: " + model.kind + "\n", model);
  model.inherited["preprocessing"] = "--preprocess";
  return {};
}

// Adds the settings from the files of Transformers that the user's own files leave open.
Status inherit_settings(Model& model, bool with_task) {
  const TransformersFiles& files = model.transformers;
  const auto& inputs = model.graph.inputs;
  if (!files.apply_to(inputs)) return {};
  HYPS_TRY(const answer::StatedKeys stated, answer::stated_keys(model.yaml));
  std::string lines;
  const auto inherit = [&](const TransformersFiles::Keys& keys, const char* file,
                           std::initializer_list<const char*> unless) {
    if (std::ranges::any_of(unless, [&](const char* key) { return stated.names.contains(key); }))
      return;
    for (const auto& [key, value] : keys) {
      if (stated.names.contains(key)) continue;
      lines += fmt::format("{}: {}\n", key, value);
      model.inherited[key] = file;
    }
  };
  if (stated.kind.empty()) {
    inherit(files.geometry_for(inputs[0].shape), files.processor_file, {"resize", "size"});
    inherit(files.values, files.processor_file, {});
  }
  if (with_task) inherit(files.task, kConfigFile, {"task", "detector"});
  if (with_task && model.labels_text.empty() && !files.labels.empty()) {
    model.labels_text = files.labels;
    model.labels_path = kConfigFile;
  }
  if (!lines.empty()) append_keys(lines, model);
  return {};
}

Result<Model> with_settings(Model model, bool with_task) {
  if (const Status status = inherit_settings(model, with_task); !status)
    return status.error().about(model.yaml_path);
  HYPS_CHECK(apply_settings(model));
  return model;
}

// Why the files of Transformers describe another model in the same folder, if they do.
std::string why_files_are_foreign(const Model& model, const Result<Model>& with_files) {
  const TransformersFiles& files = model.transformers;
  const auto& inputs = model.graph.inputs;
  // The exporter of Transformers gives the input this name.
  if ((files.values.empty() && files.problems.empty()) || inputs.size() != 1 ||
      inputs[0].shape.size() != 4 || inputs[0].name == "pixel_values")
    return {};
  Model alone = model;
  if (!apply_settings(alone)) return {};
  const bool config_fits = with_files && !files.model_type.empty();
  const bool is_guess = std::ranges::count(alone.guessed, "detector") > 0;
  if (const auto& detector = alone.reader.detector; detector && !(is_guess && config_fits)) {
    const std::string family = to_string(detector->family);
    const bool fits =
        family.ends_with("detr") ? with_files.ok() : files.model_type.starts_with("yolov");
    if (!fits) return "this one has the outputs of " + family;
  }
  if (config_fits || files.height == 0 ||
      (inputs[0].shape[2] == files.height && inputs[0].shape[3] == files.width))
    return {};
  return fmt::format("they are for images of {} x {}", files.width, files.height);
}

}  // namespace

Result<Model> load_model(const ModelFiles& files) {
  HYPS_TRY(Model model, load_network(files));
  if (const Status status = state_kind(model); !status)
    return status.error().about(model.yaml_path);
  auto whole = with_settings(model, /*with_task=*/true);
  if (const std::string why = why_files_are_foreign(model, whole); !why.empty()) {
    model.warnings.push_back(
        fmt::format("{} and {} are ignored, because they describe another model: {}",
                    model.transformers.processor_file, kConfigFile, why));
    model.transformers = {};
    return with_settings(std::move(model), /*with_task=*/false);
  }
  HYPS_CHECK(model.transformers.check(model.graph.inputs, model.yaml));
  if (whole || (model.transformers.task.empty() && model.transformers.labels.empty())) return whole;
  HYPS_TRY(const answer::StatedKeys stated, answer::stated_keys(model.yaml));
  auto without = with_settings(model, /*with_task=*/false);
  if (!without) return whole;
  if (states_outputs(stated)) return without;
  return invalid(fmt::format(
      "the task and labels in {} do not fit the model: {}. Set 'task' or 'detector' in {} to do "
      "without them",
      kConfigFile, whole.error().message, model.yaml_name));
}

Status apply_settings(Model& model) {
  const auto stated = answer::stated_keys(model.yaml);
  if (stated) HYPS_CHECK(check_metadata(*stated, model));
  if (const Status read = stated ? read_reading(*stated, model) : stated.error(); !read)
    return read.error().about(model.yaml_path);
  model.labels_source = std::filesystem::path(model.labels_path).filename().string();
  HYPS_CHECK(choose_labels(*stated, model));
  if (auto& detector = model.reader.detector)
    detector->classes = expand_groups(detector->classes, model.reader.labels);
  const Status labels = answer::check(model.reader, model.graph.outputs);
  if (labels) return {};
  Error error = labels.error().about(model.labels_path);
  if (std::ranges::count(model.guessed, "detector") > 0) {
    error.message += fmt::format(". The detector is a guess; {}", answer::kSearchAdvice);
  }
  return error;
}

}  // namespace hyps::cli
