#include "common/api/admin/default_detector.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/records.hpp"

namespace hyps {

Result<std::vector<std::string>> list_detectors(Catalog& catalog) {
  HYPS_TRY(const auto models, catalog.all());
  std::vector<std::string> names;
  for (const auto& model : models) {
    if (!model->layout.empty()) names.push_back(model->name);
  }
  return names;
}

Result<std::string> choose_default_detector(const std::vector<std::string>& detectors,
                                            const std::string& stored) {
  if (std::ranges::count(detectors, stored) > 0) return stored;
  if (detectors.size() == 1) return detectors.front();
  if (detectors.empty()) {
    return Error{ErrorKind::not_found, "no detector is deployed; see `hyps deploy`"};
  }
  return invalid(
      fmt::format("several detectors are deployed ({}); use /v1/vision/custom/NAME, or set the "
                  "gateway's `detector`",
                  fmt::join(detectors, ", ")));
}

Result<std::string> store_default_detector(client::Client& client, const std::string& next,
                                           const std::vector<std::string>& second_models) {
  HYPS_TRY(const Records records, fetch_records(client));
  Catalog catalog(client);
  HYPS_TRY(auto detectors, list_detectors(catalog));
  const std::string& stored = records.default_detector;
  if (detectors.empty()) {
    // The stored one may still be waiting for its plan.
    detectors.push_back(!stored.empty() && client.check_model(stored) ? stored : next);
  }
  auto name = choose_default_detector(detectors, stored);
  if (name && std::ranges::count(second_models, *name) > 0) name = next;
  if (!name) return std::string();
  if (*name != stored) HYPS_CHECK(put_record(client, kDefaultDetectorRecord, dump(*name)));
  return name;
}

}  // namespace hyps
