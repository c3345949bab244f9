#include "services/cli/cluster/deployed.hpp"

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "common/vision/image/kinds.hpp"
#include "services/cli/models/model_source.hpp"

namespace hyps::cli {
namespace {

// Applies `change` to the existing file that a value such as FILE or NAME=FILE names.
std::string with_file(const std::string& value, const auto& change) {
  std::error_code ignored;
  const std::size_t begin = std::filesystem::exists(value, ignored) ? 0 : value.find('=') + 1;
  if (!std::filesystem::exists(value.substr(begin), ignored)) return value;
  return value.substr(0, begin) + change(value.substr(begin));
}

SettingTexts settings_with(DeployOptions options, const auto& change_file) {
  DeployOptions usual;
  const SettingTexts defaults = texts_of(settings_of(usual));
  SettingTexts settings;
  for (const Setting& row : settings_of(options)) {
    if (row.texts() == defaults.at(row.key)) continue;
    for (std::string& value : settings[row.key] = row.texts()) {
      // A kind stays one beside a folder of its name.
      const bool is_kind = row.key == "preprocess" && image::find_preprocess_kind(value) != nullptr;
      if (row.is(Setting::kPath) && !is_kind) value = with_file(value, change_file);
      if (row.holds<bool>()) value = dump(row.json());  // Stored fingerprints cover this form.
    }
  }
  return settings;
}

std::string digest_of_file(const std::string& path) {
  const auto bytes = map_file(path);
  return bytes ? digest_of(bytes->bytes()).hex() : "";
}

std::string digest_of_file_or_folder(const std::string& path) {
  std::multiset<std::string> digests;
  std::error_code is_no_folder;
  for (const auto& entry : std::filesystem::directory_iterator(path, is_no_folder)) {
    if (std::error_code ignored; entry.is_regular_file(ignored))
      digests.insert(digest_of_file(entry.path()));
  }
  return is_no_folder ? digest_of_file(path) : dump(digests);
}

std::string fingerprint_of(const DeployOptions& options, const auto& digest) {
  std::string text = dump(settings_with(options, digest));
  std::error_code ignored;
  if (std::filesystem::exists(options.files.model, ignored)) {
    for (const std::string& path : options.files.paths()) {
      if (path != options.files.model) text += digest_of_file(path);
    }
  }
  return digest_of(text).hex();
}

SettingTexts without_paths(DeployOptions options) {
  SettingTable rows = settings_of(options);
  std::erase_if(rows, [](const Setting& row) { return row.is(Setting::kPath); });
  return texts_of(rows);
}

// What release 0.1.0 made of the model's files. Releases up to 0.7.0 stored that too.
std::string reading_of_0_1_0(Model model) {
  model.reader.probability = answer::Probability::none;
  if (model.recognised) model.reader.detector.reset();
  if (model.reader.detector && model.yaml.find("max_detections") == std::string::npos)
    model.reader.detector->max_detections = answer::Detector().max_detections;
  if (model.recognised || model.reader.task == answer::Task::tensors) model.reader.task.reset();
  const auto stated =
      image::parse_preprocess(model.yaml, image::usual_preprocess(model.graph.inputs));
  if (stated && !model.reader.detector) {
    model.preprocess.rounding = stated->rounding;
    if (model.family == "ImageNet") model.preprocess.size = stated->size;
    if (model.recognised || model.preprocess.resize != stated->resize) model.preprocess = *stated;
  }
  if (model.turns_unasked) model.preprocess.upright = false;
  model.preprocess.scales_jpeg = false;
  std::string reading = spec_of(accepting_images(std::move(model))).reading;
  const std::size_t filter = reading.find("filter: ");
  return reading.erase(filter, reading.find('\n', filter) + 1 - filter);
}

// Compares those files that are on this machine, and that were uploaded unchanged.
bool has_other_files(const Deployed& deployed, const DeployOptions& options) {
  const auto model = load_model(options.files);
  if (!model) return false;
  const auto lacks = [&](const std::string& digest) {
    return std::ranges::count(deployed.model.files, digest, &reply::File::digest) == 0;
  };
  const bool is_converted =
      model->is_rewritten || model->half_weights || deployed.has_file("weights.");
  const bool has_plain_yaml =
      std::filesystem::exists(model->yaml_path) && !options.pipeline.apply_to(*model);
  return (!is_converted && lacks(digest_of_file(options.files.model))) ||
         (std::filesystem::exists(model->labels_path) &&
          lacks(digest_of(model->labels_text).hex())) ||
         (has_plain_yaml && deployed.origin.former_reading != reading_of_0_1_0(*model));
}

}  // namespace

bool is_upload() { return !environment("HYPS_UPLOADED").empty(); }

SettingTexts given_settings(const DeployOptions& options) {
  return settings_with(options, [](const std::string& path) {
    return std::filesystem::absolute(path).lexically_normal().string();
  });
}

std::string as_options(const SettingTexts& settings) {
  DeployOptions any;
  const SettingTable table = settings_of(any);
  std::string words;
  for (const auto& [key, texts] : settings) {
    const Setting& row = row_of(table, key);
    for (const std::string& text : texts)
      words += " " + row.option + (row.holds<bool>() ? "" : " " + shell_word(text));
  }
  return printable(words);
}

Result<bool> Deployed::matches(DeployOptions wanted, const std::set<std::string>& keys) const {
  const std::filesystem::path file = wanted.files.model;
  const std::string& fingerprint = origin.fingerprint;
  if (fingerprint.empty()) {
    if (has_other_files(*this, wanted)) {
      const bool has_plan = !options.spec.plan_json.empty();
      if ((!has_plan || wanted.cut.given()) && (!has_file("known") || !wanted.known.empty()))
        return false;
      return invalid(
          "its files have changed, but this would drop its cuts or known images; add those "
          "options, or use `hyps deploy`");
    }
    // An export of 0.5.0 lacks these, and must not end the voting.
    SettingTexts actual = given_settings(options);
    for (const char* key : {"replicas", "quorum", "replica_mode", "objective", "strategy", "pin",
                            "forbid", "tiers"}) {
      if (!keys.contains(key) && actual.contains(key))
        HYPS_CHECK(set_values(row_of(settings_of(wanted), key), actual[key]));
    }
    if (file.stem() == model.name || file == model.name) wanted.files.model = options.files.model;
  } else if (std::filesystem::exists(file)) {
    if (fingerprint_of(wanted, digest_of_file_or_folder) == fingerprint)
      return without_paths(wanted) == without_paths(options);
    if (fingerprint_of(wanted, digest_of_file) != fingerprint) return false;  // As in 0.5.0.
  }
  return given_settings(wanted) == given_settings(options);
}

bool Deployed::has_fingerprint_of(const DeployOptions& wanted) const {
  return !origin.fingerprint.empty() && std::filesystem::exists(wanted.files.model) &&
         fingerprint_of(wanted, digest_of_file_or_folder) == origin.fingerprint;
}

bool Deployed::has_network(const std::filesystem::path& file) const {
  const auto has = [&](const std::string& name, const std::filesystem::path& path) {
    const auto found = std::ranges::find(model.files, name, &reply::File::name);
    return found != model.files.end() && found->digest == digest_of_file(path);
  };
  if (!has("model.onnx", file)) return false;
  const auto weights = onnx::external_files(file);
  return weights && std::ranges::all_of(*weights, [&](const std::string& name) {
           return has(name, file.parent_path() / name);
         });
}

bool Deployed::has_file(const char* prefix) const {
  return std::ranges::any_of(model.files,
                             [=](auto& file) { return file.name.starts_with(prefix); });
}

bool Deployed::reads_like(const Model& other) const {
  const std::string& reading = options.spec.reading;
  return reading.empty() || reading == spec_of(other).reading ||
         (origin.fingerprint.empty() ? origin.former_reading : reading) == reading_of_0_1_0(other);
}

Result<Deployed> deployed_as(const reply::ModelDetails& model) {
  HYPS_TRY(const protocol::ModelSpec spec,
           protocol::decode_spec(dump(model.next_spec.is_null() ? model.spec : model.next_spec)));
  const auto origin = reply::read<protocol::ModelOrigin>(model.origin);
  Deployed deployed{options_of(spec), model, origin ? *origin : protocol::ModelOrigin()};
  deployed.options.files.model = model.name + ".onnx";  // The arguments override this guess.
  const SettingTexts& arguments = deployed.origin.arguments;
  for (const Setting& row : settings_of(deployed.options)) {
    if (arguments.contains(row.key)) (void)set_values(row, arguments.at(row.key));
  }
  return deployed;
}

Result<std::map<std::string, Deployed>> deployed_models(Client& client) {
  HYPS_TRY(const auto models, reply::list<reply::Model>(client));
  std::map<std::string, Deployed> deployed;
  for (const reply::Model& listed : models) {
    HYPS_TRY(const auto model, reply::ask<reply::ModelDetails>(client, listed.name));
    HYPS_TRY(deployed[model.name], deployed_as(model));
  }
  return deployed;
}

std::string origin_of(DeployOptions options, const protocol::ModelSpec& spec, std::string digest) {
  DeployOptions shown = options_of(spec);
  const SettingTexts implied = texts_of(settings_of(shown));
  const SettingTexts given = given_settings(options);
  protocol::ModelOrigin origin{.fingerprint = fingerprint_of(options, digest_of_file_or_folder),
                               .digest = std::move(digest)};
  if (names_repository(options.files.model)) {
    if (const auto source = find_model(options.files.model)) origin.commit = source->commit;
  }
  for (const Setting& row : settings_of(options)) {
    if (row.texts() != implied.at(row.key))
      origin.arguments[row.key] = given.contains(row.key) ? given.at(row.key) : row.texts();
  }
  if (is_upload()) origin.arguments["file"] = {options.files.model};
  return dump(origin);
}

}  // namespace hyps::cli
