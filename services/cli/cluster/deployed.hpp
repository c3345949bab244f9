// What is deployed: the hub's report, completed by the record that `hyps deploy` leaves.
#pragma once

#include "services/cli/cluster/model_settings.hpp"

namespace hyps::cli {

inline constexpr const char* kDeploymentRecords = "deployment/";

struct Deployed {
  DeployOptions options;
  reply::ModelDetails model = {};
  // It identifies the options and the files' contents, and is empty without a current record.
  std::string fingerprint = {};

  // `keys` are the options that were stated.
  [[nodiscard]] Result<bool> matches(DeployOptions wanted, const std::set<std::string>& keys) const;
};
Result<std::map<std::string, Deployed>> deployed_models(Client& client, const Records& records);

// The settings that differ from their defaults, with absolute paths.
SettingTexts given_settings(const DeployOptions& options);

// A line to print if the deployment replaces a model that came from another file, or else "".
std::string replacement_notice(Client& client, const std::string& name,
                               const DeployOptions& options);

// Call these once the hub has stored or removed the model. A failure only makes an export less
// exact.
void remember_deployment(Client& client, const std::string& name, const DeployOptions& options,
                         const std::vector<protocol::FileRef>& files);
void forget_deployment(Client& client, const std::string& name);

}  // namespace hyps::cli
