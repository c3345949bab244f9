#include "common/cluster/protocol/old_spec.hpp"

#include <initializer_list>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string_view>
#include <utility>

#include "common/base/json.hpp"

namespace hyps::protocol {
namespace {

// Returns the content of the first of these files that exists.
std::string first_old_file(const OldFiles& files, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (files.contains(name)) return files.at(name);
  }
  return {};
}

nlohmann::json old_options(const OldFiles& files, const OldRecord& record) {
  if (!record.options.empty()) return parse_json(record.options);
  if (files.contains("regions.json")) return parse_json(files.at("regions.json"));
  const std::string variant = first_old_file(files, {"variant.txt"});
  return {{"keep_newest", files.contains("keep-newest")},
          {"half_weights", files.contains("half-weights")},
          {"any_zone", files.contains("any-zone")},
          {"fp16", variant.find("fp16") != std::string::npos},
          {"scaled_jpeg", variant.find("scaled JPEG") != std::string::npos}};
}

// The lines keep the order in which `hyps deploy` writes them, so that deploying the same files
// again changes nothing.
void convert_reading(const OldFiles& files, bool scales_jpeg, ModelSpec& spec) {
  constexpr std::string_view kProbability = "# hyps: probability by ";
  const std::string text = first_old_file(files, {"reading.yaml", "preprocess.yaml"}) + "\n" +
                           first_old_file(files, {"reader.yaml", "task.yaml", "detector.yaml"});
  std::string probability = first_old_file(files, {"probability.txt"});
  std::string jpeg = scales_jpeg ? "jpeg: scaled\n" : "";
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("detector:")) spec.validation = "none";
    if (line.starts_with("detector:") || line.starts_with("task:"))
      spec.reading += std::exchange(jpeg, {});
    if (line == "# hyps: validate outputs") {
      spec.validation = "basic";
    } else if (line == "# hyps: validate layout") {
      spec.validation = "full";
    } else if (line.starts_with(kProbability)) {
      probability = line.substr(kProbability.size());
    } else if (!line.empty() && !line.starts_with("windows: needs hyps")) {
      spec.reading += line + "\n";
    }
  }
  spec.reading += jpeg;
  if (!probability.empty()) spec.reading += "probability: " + probability + "\n";
}

void convert_options(const nlohmann::json& options, ModelSpec& spec) {
  if (options.value("half_weights", false)) spec.weights = "half";
  if (options.value("int8", false)) spec.precision = "int8";
  if (options.value("fp16", false)) spec.precision = "fp16";
  if (options.value("keep_newest", false)) spec.keep = "newest";
  if (!options.value("durable", true)) spec.durability = "none";
  if (!options.value("strategy", "").empty()) options.at("strategy").get_to(spec.strategy);
  spec.short_results = options.value("short_results", false);
  spec.any_zone = options.value("any_zone", false);
  spec.copies = options.value("copies", false);
  spec.pin = options.value("pins", "");
  spec.forbid = options.value("forbidden", "");
  spec.tiers = options.value("tiers", "");
  spec.windows = options.value("windows", "");
  spec.then = options.value("then", spec.then);
  spec.max_crops = options.value("max_crops", spec.max_crops);
}

// REQUIRES: the other settings are converted, because the default objective depends on them.
void convert_record(const OldRecord& record, const nlohmann::json& options, ModelSpec& spec) {
  spec.plan_json = record.plan_json;
  if (record.objective != spec.first_objective() || options.value("fixed_objective", false))
    spec.objective = record.objective;
  if (record.replication.empty()) return;
  const nlohmann::json replication = parse_json(record.replication);
  spec.replicas = replication.value("replicas", 1);
  spec.replica_mode =
      options.value("all_replicas", false) ? "all" : replication.value("mode", "majority");
  const int quorum = replication.value("quorum", 0);
  if (spec.replica_mode != "standby" && quorum != spec.replicas / 2 + 1) spec.quorum = quorum;
}

}  // namespace

Result<ModelSpec> convert_spec(const OldFiles& files, const OldRecord& record) {
  ModelSpec spec;
  try {
    const nlohmann::json options = old_options(files, record);
    convert_options(options, spec);
    convert_reading(files, options.value("scaled_jpeg", false), spec);
    spec.guesses = first_old_file(files, {"guesses.txt"});
    if (files.contains("inputs.json")) {
      const nlohmann::json inputs = parse_json(files.at("inputs.json"));
      inputs.at("shapes").get_to(spec.shapes);
      inputs.at("constants").get_to(spec.constants);
    }
    spec.fast = files.contains("fast.json");
    if (spec.fast) parse_json(files.at("fast.json")).at("stride").get_to(spec.stride);
    convert_record(record, options, spec);
  } catch (const nlohmann::json::exception& error) {
    return invalid(std::string("the stored settings are malformed: ") + error.what());
  }
  return spec;
}

}  // namespace hyps::protocol
