#include "services/cli/cluster/model_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <variant>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::cli {
namespace {

using Texts = std::vector<std::string>;

constexpr const char* kDeploymentRecords = "deployment/";

struct ModelOption {
  const char* key;
  std::variant<std::string*, int*, Texts*, bool*> place;
  Texts choices = {};
  bool is_path = false;
};

std::vector<ModelOption> options_in(DeployOptions& o) {
  return {{"file", &o.files.model, {}, true},
          {"labels", &o.files.labels, {}, true},
          {"preprocess", &o.files.preprocess, {}, true},
          {"input", &o.files.inputs, {}, true},
          {"weights", &o.files.weights, {"full", "half"}},
          {"precision", &o.files.precision, {"fp32", "fp16", "int8"}},
          {"fast", &o.fast.is_on},
          {"calibrate", &o.fast.calibrate, {}, true},
          {"keep", &o.keep, {"all", "newest"}},
          {"durability", &o.durability, {"full", "none"}},
          {"windows", &o.pipeline.windows},
          {"then", &o.pipeline.then},
          {"max_crops", &o.pipeline.max_crops},
          {"objective", &o.cut.objective, partition::objective_names()},
          {"replicas", &o.replication.replicas},
          {"quorum", &o.replication.quorum},
          {"replica_mode", &o.replica_mode, {"majority", "first", "standby"}},
          {"known", &o.known, {}, true},
          {"threshold", &o.cut.threshold},
          {"memory", &o.cut.memory},
          {"workers", &o.cut.workers},
          {"cut_after", &o.cut.cut_after},
          {"slices", &o.cut.slices},
          {"tiles", &o.cut.tiles},
          {"plan", &o.cut.plan_file, {}, true},
          {"strategy", &o.cut.strategy, planning::strategy_names()},
          {"pin", &o.cut.pins},
          {"forbid", &o.cut.forbidden},
          {"tiers", &o.cut.tiers}};
}

Texts values_of(const ModelOption& option) {
  if (const auto* const* list = std::get_if<Texts*>(&option.place)) return **list;
  if (const auto* const* number = std::get_if<int*>(&option.place))
    return {std::to_string(**number)};
  if (const auto* const* flag = std::get_if<bool*>(&option.place))
    return {**flag ? "true" : "false"};
  return {*std::get<std::string*>(option.place)};
}

// Applies `change` to the existing file that a value such as FILE or NAME=FILE names.
std::string with_file(const std::string& value, const auto& change) {
  std::error_code ignored;
  const std::size_t begin = std::filesystem::exists(value, ignored) ? 0 : value.find('=') + 1;
  if (!std::filesystem::exists(value.substr(begin), ignored)) return value;
  return value.substr(0, begin) + change(value.substr(begin));
}

ModelSettings settings_with(DeployOptions options, const auto& change_file) {
  DeployOptions usual;
  const auto defaults = options_in(usual);
  const auto given = options_in(options);
  ModelSettings settings;
  for (std::size_t i = 0; i < given.size(); ++i) {
    Texts values = values_of(given[i]);
    if (values == values_of(defaults[i])) continue;
    for (std::string& value : values) {
      if (given[i].is_path) value = with_file(value, change_file);
    }
    settings[given[i].key] = std::move(values);
  }
  return settings;
}

std::string digest_of_file(const std::string& path) {
  const auto bytes = map_file(path);
  return bytes ? digest_of(bytes->bytes()).hex() : "";
}

void put_deployment(Client& client, const std::string& name, const std::string& record) {
  // A hub before 0.3.0 refuses the query, and would not reply to PutRecord.
  if (!client.request(protocol::Query{0, "records", ""})) return;
  (void)client.request(protocol::PutRecord{0, kDeploymentRecords + name, record});
}

// What the hub itself knows of a model.
ModelSettings partial_settings(const nlohmann::json& model) {
  DeployOptions options;
  options.files.model = model.at("name").get<std::string>() + ".onnx";
  options.files.weights = model.value("weights", options.files.weights);
  options.files.precision = model.value("precision", options.files.precision);
  options.fast.is_on = model.value("fast", false);
  options.keep = model.value("keep", options.keep);
  options.durability = model.value("durability", options.durability);
  options.pipeline.windows = model.value("windows", "");
  options.pipeline.then = model.value("then", Texts());
  options.pipeline.max_crops = model.value("max_crops", options.pipeline.max_crops);
  return settings_with(options, std::identity());
}

}  // namespace

std::vector<std::string> model_keys() {
  DeployOptions options;
  Texts keys;
  for (const ModelOption& option : options_in(options)) keys.emplace_back(option.key);
  return keys;
}

ModelSettings settings_of(DeployOptions options) {
  return settings_with(std::move(options), [](const std::string& path) {
    return std::filesystem::absolute(path).lexically_normal().string();
  });
}

Status set_option(DeployOptions& options, const std::string& key, const Texts& values) {
  for (const ModelOption& option : options_in(options)) {
    if (option.key != key) continue;
    if (auto* const* list = std::get_if<Texts*>(&option.place)) {
      **list = values;
      return {};
    }
    const std::string text = fmt::format("{}", fmt::join(values, ","));
    if (auto* const* number = std::get_if<int*>(&option.place)) {
      const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), **number);
      const int most = key == "max_crops" ? partition::kMaxRegions : 1000;
      if (error == std::errc() && *end == '\0' && **number >= 1 && **number <= most) return {};
      return invalid(fmt::format("'{}' is not a whole number from 1 to {}", printable(text), most));
    }
    if (auto* const* flag = std::get_if<bool*>(&option.place)) {
      **flag = lower_case(text) == "true";
      if (**flag || lower_case(text) == "false") return {};
      return invalid(fmt::format("'{}' is not true or false", printable(text)));
    }
    std::string& place = *std::get<std::string*>(option.place);
    place = option.choices.empty() ? text : lower_case(text);
    if (option.choices.empty() || std::ranges::count(option.choices, place) > 0) return {};
    return invalid(
        fmt::format("'{}' is not one of {}", printable(text), fmt::join(option.choices, ", ")));
  }
  return {};
}

std::string fingerprint_of(const DeployOptions& options) {
  std::string text = dump(settings_with(options, digest_of_file));
  std::error_code ignored;
  if (std::filesystem::exists(options.files.model, ignored)) {
    for (const std::string& path : options.files.paths()) {
      if (path != options.files.model) text += digest_of_file(path);
    }
  }
  return digest_of(text).hex();
}

void remember_deployment(Client& client, const std::string& name, const DeployOptions& options,
                         const std::vector<protocol::FileRef>& files) {
  std::string digests;
  for (const protocol::FileRef& file : files) digests += file.name + file.digest.hex();
  const nlohmann::json record{{"settings", settings_of(options)},
                              {"fingerprint", fingerprint_of(options)},
                              {"revision", digest_of(digests).hex()}};
  put_deployment(client, name, dump(record));
}

void forget_deployment(Client& client, const std::string& name) {
  put_deployment(client, name, "");
}

Result<std::map<std::string, Deployed>> deployed_models(Client& client) try {
  HYPS_TRY(const nlohmann::json reply, client.request(protocol::Query{0, "records", ""}));
  HYPS_TRY(const nlohmann::json models, client.query("models"));
  std::map<std::string, Deployed> deployed;
  for (const nlohmann::json& model : models.at("models")) {
    const std::string name = model.at("name");
    const auto record =
        parse_json_or_discard(reply.at("records").value(kDeploymentRecords + name, ""));
    // An earlier release may have replaced the model since. Second models change the revision.
    const bool is_current =
        record.is_object() && (record.value("revision", "") == model.value("revision", "") ||
                               model.contains("replaces") || model.contains("then"));
    deployed[name] =
        is_current ? Deployed{record.at("settings").get<ModelSettings>(), record.at("fingerprint")}
                   : Deployed{partial_settings(model)};
  }
  return deployed;
} catch (const nlohmann::json::exception&) {
  return Error{ErrorKind::corrupt, "the hub's records are malformed; check its version"};
}

}  // namespace hyps::cli
