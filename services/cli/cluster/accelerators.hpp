// Adds and removes accelerators, for `hyps accelerator`, `hyps apply` and `hyps chaos`.
#pragma once

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

SettingTable settings_of(protocol::Accelerator& accelerator);

// Checks the definition against the cluster, and reads its known image. It changes nothing, and
// returns that image as a JPEG.
Result<std::string> check_accelerator(Client& client, const protocol::Accelerator& accelerator);
// Changes the keys that differ from `before`, which has no name if the accelerator is new. Without
// `known_image`, the hub keeps the one that it has.
Status put_accelerator(Client& client, const protocol::Accelerator& before,
                       const protocol::Accelerator& after, const std::string& known_image = {});
Status remove_accelerator(Client& client, const std::string& name);

}  // namespace hyps::cli
