#include "services/hub/state/model_catalog.hpp"

#include <utility>

#include "services/hub/tuning.hpp"

namespace hyps::hub {

const ModelUsage& ModelCatalog::usage(const ModelName& name) const {
  static const ModelUsage none;
  const ModelUsage* known = lookup(usage_, name);
  return known == nullptr ? none : *known;
}

std::vector<protocol::FileRef> ModelCatalog::put(Place place, const protocol::ModelRecord& record) {
  if (record.plan.empty() && !record.files.empty())
    usage_[record.name].deployed_files = record.files;
  return std::exchange((place == Place::model ? rows_ : successors_)[record.name], record).files;
}

std::vector<protocol::FileRef> ModelCatalog::remove_successor(const ModelName& name) {
  const auto node = successors_.extract(name);
  return node.empty() ? std::vector<protocol::FileRef>() : node.mapped().files;
}

std::vector<protocol::FileRef> ModelCatalog::remove(const ModelName& name) {
  auto files = remove_successor(name);
  files.insert(files.end(), at(name).files.begin(), at(name).files.end());
  for (const protocol::EarlierVersion& version : at(name).earlier)
    files.insert(files.end(), version.files.begin(), version.files.end());
  usage_.erase(name);
  rows_.erase(name);
  return files;
}

void ModelCatalog::count_outcome(const ModelName& name, JobState outcome) {
  Totals& totals = usage_[name].totals;
  if (outcome == JobState::done) ++totals.done;
  if (outcome == JobState::failed) ++totals.failed;
  if (outcome == JobState::superseded) ++totals.superseded;
}

bool ModelCatalog::note_image(const ModelName& name, std::size_t bytes) {
  double& mean = usage_[name].mean_image_bytes;
  double& reported = usage_[name].reported_image_bytes;
  mean += (static_cast<double>(bytes) - mean) * (mean == 0 ? 1 : tuning::kImageSizeWeight);
  if (std::max(mean, reported) < std::min(mean, reported) * tuning::kMinImageSizeChange)
    return false;
  reported = mean;
  return true;
}

bool ModelCatalog::note_source_worker(const ModelName& name, const WorkerId& worker,
                                      Milliseconds now) {
  auto& workers = usage_[name].source_workers;
  std::erase_if(workers, [&](const auto& entry) { return now - entry.second > kSourceMemory; });
  return workers.insert_or_assign(worker, now).second;
}

}  // namespace hyps::hub
