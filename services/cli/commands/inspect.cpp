// hyps inspect: how hyps understands a model, and where each setting comes from.
#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/model/onnx/metadata.hpp"
#include "common/vision/answer/families.hpp"
#include "common/vision/answer/layout_keys.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/commands/try_photo.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct InspectedSetting {
  std::string value;
  std::string source;
  bool is_guess = false;
};
using InspectedSettings = nlohmann::ordered_map<std::string, InspectedSetting>;

struct Inspection {
  onnx::Signature signature;
  std::string error = {};  // If it is set, only the signature is known.
  InspectedSettings settings = {};
  std::int64_t weight_bytes = 0;
  std::int64_t memory_bytes = 0;
  std::vector<std::string> warnings = {};
};

std::string source_of_setting(const std::string& key, const Model& model) {
  if (model.inherited.contains(key)) return model.inherited.at(key);
  if (key == "task" && model.inherited.contains("detector")) return kConfigFile;
  const YAML::Node stated = parse_yaml_document(model.yaml);  // load_model() has validated it.
  if (stated[key].IsDefined()) return model.yaml_name;
  if (model.kind_keys.contains(key)) return model.kind;
  if (key == "probability") return "last layer";
  const bool is_declared =
      model.metadata.task == answer::task_of(model.reader, model.graph.outputs);
  if (key == "task" && !is_declared && stated["detector"].IsDefined()) return model.yaml_name;
  if (key == "task" || key == "detector") return is_declared ? "metadata" : "output shapes";
  if (key == "outputs" || key == "columns" || key == "activation") return "outputs";
  if (key == "keypoints" && model.metadata.keypoints.is_valid()) return "metadata";
  if (key == "layout" || (key == "channels" && model.preprocess.gray)) return "input shape";
  return model.family + " defaults";
}

InspectedSettings inspect_settings(const Model& model) {
  const answer::Probability probability = model.reader.probability;
  const std::string yaml = fmt::format(
      "task: {}\n{}{}{}{}", answer::to_string(answer::task_of(model.reader, model.graph.outputs)),
      probability == answer::Probability::none
          ? ""
          : fmt::format("probability: {}\n", answer::to_string(probability)),
      model.windows.empty() ? "" : "windows: " + model.windows + "\n",
      answer::to_yaml(model.reader),
      model.preprocess.is_known ? image::to_yaml(model.preprocess) : "");
  InspectedSettings settings;
  for (const std::string& line : split(yaml, '\n')) {
    const std::size_t colon = line.find(": ");
    if (line.starts_with('#') || colon == std::string::npos) continue;
    const std::string key = line.substr(0, colon);
    settings[key] = {line.substr(colon + 2), source_of_setting(key, model),
                     std::ranges::count(model.guessed, key) > 0};
  }
  if (!model.preprocess.is_known) {
    settings["preprocessing"] = {"unknown", ""};
  } else if (!model.kind.empty()) {
    settings["preprocessing"] = {
        model.kind, model.inherited.contains("preprocessing") ? "--preprocess" : model.yaml_name};
  }
  if (const auto& detector = model.reader.detector) {
    // For the sake of earlier releases, the stored `box` is not always the one in use.
    const answer::BoxCoding box = answer::layout_of(*detector, model.graph.outputs).box;
    if (box != answer::written_box(*detector)) {
      InspectedSetting& shown = settings["box"];
      shown.value = answer::to_string(box);
      shown.source = model.family + " defaults";
    }
  }
  settings["labels"] = {std::to_string(model.reader.labels.size()), model.labels_source};
  return settings;
}

Result<Inspection> inspect_model(const ModelFiles& files) {
  HYPS_TRY(const Model model, load_model(files));
  HYPS_CHECK(check_no_payload(model));
  HYPS_TRY(const partition::Plan plan, plan_with(model, {}));
  const auto declared = [](const std::vector<cnn::Value>& values) {
    std::vector<onnx::DeclaredValue> all;
    all.reserve(values.size());
    for (const auto& value : values) {
      all.push_back({value.name, cnn::to_string(value.type), value.shape});
    }
    return all;
  };
  Inspection found{.signature = {declared(model.graph.inputs), declared(model.graph.outputs)},
                   .settings = inspect_settings(model),
                   .weight_bytes = cnn::cost_of(model.graph).weight_bytes,
                   .warnings = model.warnings};
  for (const auto& part : plan.partitions)
    found.memory_bytes = std::max(found.memory_bytes, part.memory_bytes());
  if (!model.guessed.empty()) found.warnings.emplace_back(guess_notice(model));
  if (!model.preprocess.is_known) found.warnings.push_back(unknown_preprocessing_notice());
  return found;
}

nlohmann::ordered_json json_of_inspection(const Inspection& found) {
  using Object = nlohmann::ordered_json;
  const auto list = [](const std::vector<onnx::DeclaredValue>& values) {
    auto all = Object::array();
    for (const auto& value : values)
      all.push_back({{"name", value.name}, {"type", value.type}, {"shape", value.shape}});
    return all;
  };
  Object settings;
  for (const auto& [key, one] : found.settings)
    settings[key] = {{"value", one.value}, {"source", one.source}, {"guess", one.is_guess}};
  Object json{{"inputs", list(found.signature.inputs)}, {"outputs", list(found.signature.outputs)}};
  json.update(found.error.empty() ? Object{{"settings", settings},
                                           {"weight_bytes", found.weight_bytes},
                                           {"memory_bytes", found.memory_bytes},
                                           {"warnings", found.warnings}}
                                  : Object{{"error", found.error}});
  return json;
}

void print_inspection(const Cli& cli, const Inspection& found) {
  if (cli.json()) {
    return fmt::print("{}\n", json_of_inspection(found).dump(
                                  2, ' ', false, nlohmann::json::error_handler_t::replace));
  }
  Table tensors({"TENSOR", "NAME", "TYPE", "SHAPE"});
  for (const auto& value : found.signature.inputs)
    tensors.add({"input", value.name, value.type, cnn::to_string(value.shape)});
  for (const auto& value : found.signature.outputs)
    tensors.add({"output", value.name, value.type, cnn::to_string(value.shape)});
  fmt::print("{}\n", tensors.text());
  if (!found.error.empty()) return;
  Table settings({"SETTING", "VALUE", "SOURCE"});
  for (const auto& [key, one] : found.settings)
    settings.add({key, one.value, one.source + (one.is_guess ? " (a guess)" : "")});
  fmt::print(
      "{}\nAll operators are supported.\nIn one partition, the model needs {} of memory, including "
      "{} of weights.\n",
      settings.text(), format_bytes(found.memory_bytes), format_bytes(found.weight_bytes));
  for (const std::string& warning : found.warnings) fmt::print("{}\n", printable(warning, "\n"));
}

Result<int> run_inspect(const Cli& cli, const ModelFiles& files) {
  const auto found = inspect_model(files);
  if (found) {
    print_inspection(cli, *found);
    return kOk;
  }
  if (const auto signature = onnx::read_signature(files.model))
    print_inspection(cli, {*signature, found.error().message});
  return found.error();
}

}  // namespace

void add_inspect(Cli& cli) {
  struct Options {
    ModelFiles files;
    std::string photo;
    std::vector<std::string> boxes;
    std::string draw = ".";
  };
  auto options = std::make_shared<Options>();
  const Arguments verb =
      cli.add_verb("inspect", "Show a model's inputs, outputs, settings and memory needs", true);
  verb.option("model", &options->files.model, kModelHelp).required();
  verb.option(
          "--try", &options->photo,
          "Search for a detector's settings by running it on this photo, and print the best three")
      .existing_path();
  verb.option("--box", &options->boxes,
              "X1,Y1,X2,Y2 of an object on that photo, which the settings must find (repeatable)")
      .one_at_a_time();
  verb.option("--draw", &options->draw, "Folder for the images that --try draws").show_default();
  add_options(verb, settings_of(options->files));
  add_options(verb, input_settings(options->files));
  cli.when_given(verb, [&cli, options]() -> Result<int> {
    if (options->photo.empty() && !options->boxes.empty())
      return invalid("--box needs --try PHOTO");
    return options->photo.empty()
               ? run_inspect(cli, options->files)
               : try_photo(cli, options->files, options->photo, options->boxes, options->draw);
  });
}

}  // namespace hyps::cli
