// Creates the links that log a browser in to the dashboard.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "common/cluster/client/client.hpp"

namespace hyps {

// Returns the TOKEN of http://HOST:32168/#login=TOKEN, which works once, within a day. `authority`
// is certs::key_digest_in(ca.crt), and `role` is one of certs::kLoginRoles.
Result<std::string> create_login_link(client::Client& client, const std::string& authority,
                                      const std::string& role = "operator");

}  // namespace hyps
