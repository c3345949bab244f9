// Adds and removes accelerators, for `hyps accelerator`, `hyps apply` and `hyps chaos`.
#pragma once

#include "common/cluster/protocol/accelerators.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

using Accelerators = std::map<std::string, protocol::Accelerator>;
Result<Accelerators> fetch_accelerators(Client& client,
                                        Milliseconds timeout = Milliseconds(10'000));

// Checks the definition against the cluster, and reads its known image. It changes nothing, and
// returns that image as a JPEG.
Result<std::string> check_accelerator(Client& client, const protocol::Accelerator& accelerator);
// Without `known_image`, the hub keeps the one that it has.
Status put_accelerator(Client& client, const protocol::Accelerator& accelerator,
                       const std::string& known_image = {});
Status remove_accelerator(Client& client, const std::string& name);

}  // namespace hyps::cli
