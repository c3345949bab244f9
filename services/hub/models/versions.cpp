#include "services/hub/models/versions.hpp"

#include <algorithm>

#include "common/cluster/protocol/linked_files.hpp"

namespace hyps::hub {

std::string revision_name(const protocol::ModelRecord& model) {
  return model.former_revision.empty() ? protocol::revision_of(model.files).hex()
                                       : model.former_revision;
}

const protocol::EarlierVersion* previous_version(const protocol::ModelRecord& model) {
  const auto found =
      std::ranges::find_if(model.earlier, [](const auto& one) { return !one.files.empty(); });
  return found == model.earlier.end() ? nullptr : &*found;
}

std::vector<protocol::EarlierVersion> history_after(const protocol::ModelRecord& model,
                                                    const protocol::ModelRecord& next) {
  constexpr std::size_t kMaxEarlierVersions = 10;
  std::vector<protocol::EarlierVersion> history = model.earlier;
  if (model.files == next.files) return history;
  history.insert(history.begin(), {revision_name(model), model.deployed_unix_ms, model.origin,
                                   model.spec, model.files});
  // If only a second model has changed, a rollback to this version would change nothing.
  const bool is_relinked = own_files(model.files) == own_files(next.files);
  for (protocol::EarlierVersion& version : history) {
    if (is_relinked == (&version == history.data())) version.files.clear();
    if (version.files.empty()) version.spec.plan_json.clear();  // It can have megabytes.
  }
  if (history.size() > kMaxEarlierVersions)
    history.erase(history.end() - (history.back().files.empty() ? 1 : 2));
  return history;
}

std::vector<protocol::FileRef> own_files(std::vector<protocol::FileRef> files) {
  std::erase_if(files, [](const auto& file) { return protocol::is_linked(file.name); });
  return files;
}

}  // namespace hyps::hub
