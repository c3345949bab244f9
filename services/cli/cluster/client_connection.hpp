// Connects the command line to its cluster, with the user's credentials.
#pragma once

#include "common/cluster/client/client.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/local/broker_address.hpp"

namespace hyps::cli {

using Client = client::Client;
using client::is_refusal;   // NOLINT(misc-unused-using-decls)
using client::random_name;  // NOLINT(misc-unused-using-decls)

// `watched` lists topics for next_message(). Errors: disconnected, after `timeout`.
Result<std::unique_ptr<Client>> connect_client(const Cli& cli, Milliseconds timeout,
                                               const std::vector<std::string>& watched = {});

// The file of the authority that the command trusts. It is empty if the broker has no TLS.
Result<std::string> trusted_authority(const Cli& cli);

// The given model if it exists, or else the only one that is deployed.
Result<std::string> choose_model(Client& client, const std::string& given);

}  // namespace hyps::cli
