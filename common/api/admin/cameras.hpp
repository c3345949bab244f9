// Adds, changes and removes cameras, for the command line and the dashboard.
#pragma once

#include "common/api/admin/records.hpp"
#include "common/api/settings/renaming.hpp"

namespace hyps {

// It acts with the rights of its client.
struct CameraAdmin {
  client::Client& client;
  // Opens another connection with the same rights, which watches these topics.
  std::function<Result<std::unique_ptr<client::Client>>(const Texts&)> connect;

  struct Report {
    std::string summary;
    std::string notes = {};
    bool is_changed = true;
  };
  [[nodiscard]] Result<Camera> find(const std::string& name) const;
  // A camera of that name keeps the settings that `texts` lacks, unless `resets` is set.
  [[nodiscard]] Result<Report> add(const std::string& name, const SettingTexts& texts,
                                   bool resets = false) const;
  [[nodiscard]] Result<Report> set(const std::string& name, const SettingTexts& texts) const;

  // What an editor knows about its change.
  struct Draft {
    std::string revision;  // The change is refused if the camera has another one.
    Renames renames;
  };
  // Replaces all zones, lines and masks. Without a draft, their points show which were renamed.
  [[nodiscard]] Result<Report> edit(const std::string& name, const SettingTexts& texts,
                                    const std::optional<Draft>& draft = {}) const;
  // `forgets` also deletes its visits and counts.
  [[nodiscard]] Result<Report> remove(const std::string& name, bool forgets = false) const;
  // Deletes one visit, or all if `visit` is empty. The camera may have been removed.
  [[nodiscard]] Result<Report> forget(const std::string& name, const std::string& visit) const;
  [[nodiscard]] Result<Report> forget_with_counts(const std::string& name) const;

  // Pins a source that exists on one machine only.
  Status choose_gateway(Camera& camera) const;
};

// Checks the camera, and gives it a new revision. `before` has no name if the camera is new.
Result<Patch> patch_for(const Camera& before, Camera after);

// A misspelt label would silence a camera. This checks only the models that are ready.
Status check_labels(client::Client& client, const std::string& name, const tracking::Rules& rules,
                    const std::set<std::string>& notified = {});

}  // namespace hyps
