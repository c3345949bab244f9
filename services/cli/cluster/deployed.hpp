// What is deployed: a model's settings and its origin, as the hub reports them.
#pragma once

#include "common/cluster/protocol/model_origin.hpp"
#include "services/cli/cluster/model_settings.hpp"

namespace hyps::cli {

struct Deployed {
  DeployOptions options;
  reply::ModelDetails model = {};
  protocol::ModelOrigin origin = {};

  // `keys` are the options that were stated.
  [[nodiscard]] Result<bool> matches(DeployOptions wanted, const std::set<std::string>& keys) const;
};
Result<Deployed> deployed_as(const reply::ModelDetails& model);
Result<std::map<std::string, Deployed>> deployed_models(Client& client);

// The settings that differ from their defaults, with absolute paths.
SettingTexts given_settings(const DeployOptions& options);

// A line to print if the deployment replaces a model that came from another file, or else "".
std::string replacement_notice(Client& client, const std::string& name,
                               const DeployOptions& options);

// Returns the ModelOrigin of a deployment with these options and settings, as JSON.
std::string origin_of(DeployOptions options, const protocol::ModelSpec& spec);

}  // namespace hyps::cli
