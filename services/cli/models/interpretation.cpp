// Decides how a model's images and outputs are read, from the files that model_files.cpp has
// loaded.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/yaml.hpp"
#include "common/vision/types/groups.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {
namespace {

// Prefers the labels file to the metadata. `labels_text` becomes one plain name per line, which
// workers of every release read alike.
void choose_labels(Model& model) {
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
  } else {
    model.warnings.emplace_back(
        "the names in the metadata do not match the outputs and are ignored; add a labels file");
    model.labels_source.clear();
  }
  if (!names.empty()) model.labels_text = fmt::format("{}\n", fmt::join(names, "\n"));
  model.reader.labels = answer::parse_labels(model.labels_text);
}

Status read_reading(const std::string& yaml, Model& model) {
  HYPS_TRY(const answer::Resolved resolved,
           answer::resolve(model.graph, model.metadata, yaml,
                           answer::parse_labels(model.labels_text).size()));
  model.reader = resolved.reader;
  if (model.reader.detector) {
    HYPS_CHECK(answer::classes_of(*model.reader.detector, model.graph.outputs));
  }
  model.family = resolved.family;
  model.recognised = resolved.inferred && (model.reader.detector || model.reader.task);
  for (const std::string& key : model.metadata.unreadable) {
    model.warnings.push_back(
        fmt::format("'{}' in the model's metadata is not understood and is ignored", key));
  }
  for (const std::string& warning : resolved.warnings) {
    model.warnings.push_back(model.yaml_name + ": " + warning);
  }
  model.guessed = resolved.guessed;
  image::Preprocess usual = resolved.defaults;
  HYPS_TRY(const image::Preprocess as_stored, image::parse_preprocess(yaml, usual));
  usual.upright = true;
  usual.scales_jpeg = model.reader.detector.has_value();
  HYPS_TRY(model.preprocess, image::parse_preprocess(yaml, usual));
  model.turns_unasked = model.preprocess.upright && !as_stored.upright;
  if (const image::Preprocess& settings = model.preprocess;
      settings.resize == image::Preprocess::Resize::stretch && settings.center_crop &&
      !settings.size) {
    model.warnings.push_back(model.yaml_name +
                             ": 'resize: stretch' still crops away an eighth of the width and the "
                             "height; add 'size: 0' to keep the whole image");
  }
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
  inherit(files.geometry_for(inputs[0].shape), files.processor_file, {"resize", "size"});
  inherit(files.values, files.processor_file, {});
  if (with_task) inherit(files.task, kConfigFile, {"task", "detector"});
  if (with_task && model.labels_text.empty() && !files.labels.empty()) {
    model.labels_text = files.labels;
    model.labels_path = kConfigFile;
  }
  if (lines.empty()) return {};
  // Appending keeps the line numbers in errors, but only a plain list of keys can be continued.
  const auto appended = answer::stated_keys(model.yaml + "\n" + lines);
  if (!appended || !appended->names.contains(model.inherited.begin()->first)) {
    YAML::Node root = YAML::Load(model.yaml);
    root.SetStyle(YAML::EmitterStyle::Block);
    model.yaml = root.IsMap() ? YAML::Dump(root) : "";
  }
  model.yaml += "\n" + lines;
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
  // The folder's config.json may describe another of its models.
  model.warnings.push_back(fmt::format("the task and labels in {} do not fit and are ignored: {}",
                                       kConfigFile, whole.error().message));
  auto without = with_settings(std::move(model), /*with_task=*/false);
  return without ? std::move(without) : std::move(whole);
}

Status apply_settings(Model& model) {
  if (const Status read = read_reading(model.yaml, model); !read.ok()) {
    return read.error().about(model.yaml_path);
  }
  model.labels_source = std::filesystem::path(model.labels_path).filename().string();
  choose_labels(model);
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
