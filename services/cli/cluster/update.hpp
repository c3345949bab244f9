// What `hyps deploy` does if a model of that name exists (docs/models.md, "Updating a model").
#pragma once

#include "services/cli/cluster/deployed.hpp"

namespace hyps::cli {

class Update {
 public:
  // `file` is the wanted model's file or folder, or its name on Hugging Face.
  Update(Deployed deployed, DeployOptions wanted, const std::string& file);

  // Refuses a derived name that belongs to another source and other weights.
  [[nodiscard]] Status check_name() const;
  // Adds the deployed options that the command does not name, or fails if that could be wrong.
  Status keep_options();
  // Refuses the loaded model if the labels or settings that belong to it were left behind.
  [[nodiscard]] Status check_complete(const Model& model) const;

  [[nodiscard]] const DeployOptions& options() const { return wanted_; }
  // Lines that say which options were kept or dropped, if any.
  [[nodiscard]] std::string notice() const;

 private:
  [[nodiscard]] bool is_recorded() const { return !deployed_.origin.fingerprint.empty(); }
  [[nodiscard]] bool names(const std::string& key) const { return wanted_.named.contains(key); }
  [[nodiscard]] bool has_same_files() const;
  [[nodiscard]] bool has_own_file_for(const std::string& key) const;
  [[nodiscard]] Status check_unrecorded() const;
  [[nodiscard]] Status check_kept() const;
  void drop(const std::string& key);
  [[nodiscard]] Error undecided(const std::string& reason, const std::string& key) const;

  Deployed deployed_;
  DeployOptions wanted_;
  std::filesystem::path file_;  // The ONNX file, beside which the labels and settings lie.
  bool is_same_source_ = false;
  // These two are tested only for another source. The files include the labels and the settings.
  bool is_same_files_ = false;
  bool is_same_network_ = false;
  SettingTexts kept_, dropped_;
};

}  // namespace hyps::cli
