// The names and addresses under which other machines reach this one.
#pragma once

#include <string>
#include <vector>

namespace hyps::cli {

// The host name, HOST.local and the IPv4 addresses other than loopback.
std::vector<std::string> own_host_names();

// What other machines should join: a name that resolves to this machine's LAN address if there is
// one, because it survives a new DHCP lease; otherwise the address.
std::string advertised_host();

bool is_ipv4_address(const std::string& host);

}  // namespace hyps::cli
