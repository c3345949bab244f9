#include "services/cli/host_names.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <sstream>

#include "common/service/options.hpp"
#include "services/cli/command.hpp"

namespace hyps::cli {

namespace {

std::vector<std::string> addresses_printed_by(const std::vector<std::string>& command) {
  const auto output = run_command(command, Milliseconds(5000));
  std::istringstream words(output.ok() ? *output : "");
  std::vector<std::string> addresses;
  for (std::string word; words >> word;) {
    if (is_ipv4_address(word)) addresses.push_back(word);
  }
  return addresses;
}

std::vector<std::string> lan_addresses() {
  return addresses_printed_by({"hostname", "--all-ip-addresses"});
}

std::string mdns_name() {
  const std::string host = service::host_name();
  return host.substr(0, host.find('.')) + ".local";
}

}  // namespace

bool is_ipv4_address(const std::string& host) {
  in_addr address{};
  return ::inet_pton(AF_INET, host.c_str(), &address) == 1;
}

std::vector<std::string> own_host_names() {
  std::vector<std::string> names = lan_addresses();
  names.insert(names.end(), {service::host_name(), mdns_name()});
  return names;
}

std::string advertised_host() {
  const auto addresses = lan_addresses();
  if (addresses.empty()) return "ADDRESS";
  std::string name = mdns_name();
  // Every new Pi has this name, and the first one to boot gets it.
  if (name == "raspberrypi.local") return addresses.front();
  const auto resolved = addresses_printed_by({"getent", "ahostsv4", name});
  const bool is_ours = std::find_first_of(resolved.begin(), resolved.end(), addresses.begin(),
                                          addresses.end()) != resolved.end();
  return is_ours ? name : addresses.front();
}

}  // namespace hyps::cli
