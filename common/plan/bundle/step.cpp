#include "common/plan/bundle/step.hpp"

#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::regions {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Windows, grid, input_width, input_height, upright)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Merging, max_detections, across_classes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Crops, model, parents, labels, limit)

}  // namespace hyps::regions

namespace hyps::bundle {

namespace {

template <typename AnyStep, typename Visit>
void for_each_action(AnyStep& step, Visit visit) {
  visit("selects_windows", step.selects_windows);
  visit("merges_windows", step.merges_windows);
  visit("attaches", step.attaches);
  visit("selects_crops", step.selects_crops);
}

}  // namespace

Status write_step(const Step& step, const std::filesystem::path& file) {
  nlohmann::json json{{"max_regions", step.max_regions}};
  for_each_action(step, [&](const char* key, const auto& action) {
    if (action) json[key] = *action;
  });
  return write_file(file, json.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
}

Result<Step> read_step(const std::filesystem::path& file) {
  constexpr std::size_t kMaxBytes = 1U << 20U;
  HYPS_TRY(const Blob text, read_file(file, kMaxBytes));
  Step step;
  try {
    const nlohmann::json json = parse_json(text.text());
    json.at("max_regions").get_to(step.max_regions);
    for_each_action(step, [&](const char* key, auto& action) {
      if (json.contains(key)) json.at(key).get_to(action.emplace());
    });
  } catch (const nlohmann::json::exception& error) {
    return invalid(file.string() + " is malformed: " + error.what());
  }
  const bool has_action = step.selects_windows || step.merges_windows || step.attaches;
  if (has_action && step.max_regions >= 0 && step.max_regions <= partition::kMaxRegions) {
    return step;
  }
  return invalid(file.string() + " has no action, or too many regions");
}

}  // namespace hyps::bundle
