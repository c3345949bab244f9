// Connects the command line to its cluster, with the user's credentials.
#pragma once

#include "common/api/admin/cameras.hpp"
#include "common/api/admin/catalog.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/local/broker_address.hpp"

namespace hyps::cli {

using Client = client::Client;
using client::is_refusal;   // NOLINT(misc-unused-using-decls)
using client::random_name;  // NOLINT(misc-unused-using-decls)

// `watched` lists topics for next_message(). Errors: disconnected, after `timeout`.
Result<std::unique_ptr<Client>> connect_client(const Cli& cli, Milliseconds timeout,
                                               const std::vector<std::string>& watched = {});

// The options of a connection that stays with the given broker, with the user's credentials.
Result<bus::MqttOptions> plain_options(const Cli& cli);

// The file of the authority that the command trusts. It is empty if the broker has no TLS.
Result<std::string> trusted_authority(const Cli& cli);

CameraAdmin camera_admin(const Cli& cli, Client& client);

}  // namespace hyps::cli
