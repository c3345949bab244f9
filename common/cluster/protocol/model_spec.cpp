#include "common/cluster/protocol/model_spec.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"

namespace hyps::protocol {

// clang-format off
std::vector<SpecRow> rows_of(ModelSpec& spec) {
  return {
      {"reading", &spec.reading},
      {"validation", &spec.validation, {"full", "basic", "none"}},
      {"guesses", &spec.guesses},
      {"weights", &spec.weights, {"full", "half"}},
      {"precision", &spec.precision, {"fp32", "fp16", "int8"}},
      {"shapes", &spec.shapes},
      {"constants", &spec.constants},
      {"fast", &spec.fast},
      {"stride", &spec.stride},
      {"windows", &spec.windows},
      {"then", &spec.then},
      {"max_crops", &spec.max_crops},
      {"keep", &spec.keep, {"all", "newest"}, "all processes every image; newest, for cameras, "
       "replaces a waiting image with the next one from the same source"},
      {"durability", &spec.durability, {"full", "none"}, "full stores every job on disk; none, for "
       "live frames, writes nothing and loses the frames in flight if the hub crashes"},
      {"short_results", &spec.short_results, {}, "Also publish each outcome on "
       "hyps/MODEL/output/short, in a packet of at most 256 bytes for microcontrollers"},
      {"objective", &spec.objective},
      {"strategy", &spec.strategy},
      {"pin", &spec.pin},
      {"forbid", &spec.forbid},
      {"tiers", &spec.tiers},
      {"plan_json", &spec.plan_json},
      {"copies", &spec.copies},
      {"any_zone", &spec.any_zone},
      {"replicas", &spec.replicas},
      {"quorum", &spec.quorum},
      {"replica_mode", &spec.replica_mode}};
}
// clang-format on

namespace {

nlohmann::json value_of_row(const SpecRow& row) {
  return std::visit([](const auto* member) { return nlohmann::json(*member); }, row.place);
}

Status read_row(const SpecRow& row, const nlohmann::json& value) {
  try {
    std::visit([&](auto* member) { value.get_to(*member); }, row.place);
    // The comparison finds numbers that do not fit the member.
    if (value_of_row(row) == value &&
        (row.choices.empty() || std::ranges::count(row.choices, value.get<std::string>()) > 0))
      return {};
  } catch (const nlohmann::json::exception&) {  // NOLINT(bugprone-empty-catch): see below.
  }
  return invalid(std::string(kSpecFile) + " has an invalid value for '" + row.key + "'");
}

}  // namespace

std::string encode_spec(ModelSpec spec) {
  ModelSpec defaults;
  const std::vector<SpecRow> rows = rows_of(spec);
  const std::vector<SpecRow> default_rows = rows_of(defaults);
  nlohmann::json json = nlohmann::json::object();
  for (std::size_t i = 0; i < rows.size(); ++i) {
    nlohmann::json value = value_of_row(rows[i]);
    if (value != value_of_row(default_rows[i])) json[rows[i].key] = std::move(value);
  }
  return json.dump(1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

Result<ModelSpec> decode_spec(std::string_view text) {
  ModelSpec spec;
  if (text.empty()) return spec;
  const nlohmann::json json = parse_json_or_discard(text);
  if (!json.is_object()) return invalid(std::string(kSpecFile) + " is not a JSON object");
  const std::vector<SpecRow> rows = rows_of(spec);
  for (const auto& entry : json.items()) {
    const auto row = std::ranges::find(rows, entry.key(), &SpecRow::key);
    if (row == rows.end()) {
      return invalid(std::string(kSpecFile) + " has the unknown setting '" + entry.key() +
                     "'; upgrade hyps on this machine");
    }
    HYPS_CHECK(read_row(*row, entry.value()));
  }
  return spec;
}

}  // namespace hyps::protocol
