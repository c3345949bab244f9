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
  // Whether it was deployed with these options and files, wherever those lay.
  [[nodiscard]] bool has_fingerprint_of(const DeployOptions& wanted) const;
  // Whether the hub has this ONNX file and its external weights unchanged.
  [[nodiscard]] bool has_network(const std::filesystem::path& file) const;
  [[nodiscard]] bool has_file(const char* prefix) const;
  // Whether it prepares images and reads outputs as `other` does, as far as that is known.
  [[nodiscard]] bool reads_like(const Model& other) const;
};
Result<Deployed> deployed_as(const reply::ModelDetails& model);
Result<std::map<std::string, Deployed>> deployed_models(Client& client);

// The settings that differ from their defaults, with absolute paths.
SettingTexts given_settings(const DeployOptions& options);
// The settings as the words of a command, each after a space.
std::string as_options(const SettingTexts& settings);

// Returns the ModelOrigin of a deployment with these options and settings, as JSON.
std::string origin_of(DeployOptions options, const protocol::ModelSpec& spec,
                      std::string digest = {});

// Whether the gateway runs this deployment for the dashboard, whose user has a form instead of
// options, and whose files are deleted afterwards.
bool is_upload();

}  // namespace hyps::cli
