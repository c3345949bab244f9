// What a client shows to be admitted: a key, or its address.
#pragma once

#include <string>

#include "common/cluster/http/server.hpp"

namespace hyps::http {

// Returns a bearer token, the password of Basic authentication, the header X-API-Key, or "".
std::string key_in(const Request& request);

// An IPv4 address, or a network such as 192.168.1.0/24.
[[nodiscard]] bool is_network(const std::string& text);
// The networks are separated by commas.
[[nodiscard]] bool is_in_networks(const std::string& address, const std::string& networks);
// Whether other machines can reach a server that listens on this IPv4 address.
[[nodiscard]] bool is_beyond_loopback(const std::string& address);

}  // namespace hyps::http
