// The options of a deployment by name and as text, and the record in which the hub keeps them.
#pragma once

#include <map>

#include "services/cli/cluster/deploy.hpp"

namespace hyps::cli {

// By key: `file`, and the options of `hyps deploy` that differ from their defaults.
using ModelSettings = std::map<std::string, std::vector<std::string>>;

std::vector<std::string> model_keys();
// Its paths are absolute.
ModelSettings settings_of(DeployOptions options);
Status set_option(DeployOptions& options, const std::string& key,
                  const std::vector<std::string>& values);
// It identifies the content of the files, wherever they are, and the other options.
std::string fingerprint_of(const DeployOptions& options);

struct Deployed {
  ModelSettings settings;
  // It is empty if the model came from an earlier release, whose options are known only in part.
  std::string fingerprint = {};
};
// Call these once the hub has stored or removed the model. A failure only makes an export less
// exact.
void remember_deployment(Client& client, const std::string& name, const DeployOptions& options,
                         const std::vector<protocol::FileRef>& files);
void forget_deployment(Client& client, const std::string& name);
Result<std::map<std::string, Deployed>> deployed_models(Client& client);

}  // namespace hyps::cli
