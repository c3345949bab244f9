#include "services/cli/local/host_names.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>

#include <algorithm>
#include <array>

#include "common/cluster/service/options.hpp"

namespace hyps::cli {

namespace {

// Returns an empty string for anything but IPv4.
std::string ipv4_text(const sockaddr* address) {
  std::array<char, INET_ADDRSTRLEN> text{};
  if (address != nullptr && address->sa_family == AF_INET) {
    ::getnameinfo(address, sizeof(sockaddr_in), text.data(), text.size(), nullptr, 0,
                  NI_NUMERICHOST);
  }
  return text.data();
}

std::vector<std::string> lan_addresses() {
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) != 0) return {};
  std::vector<std::string> addresses;
  for (const ifaddrs* at = interfaces; at != nullptr; at = at->ifa_next) {
    const std::string address = ipv4_text(at->ifa_addr);
    if (!address.empty() && !address.starts_with("127.")) addresses.push_back(address);
  }
  ::freeifaddrs(interfaces);
  return addresses;
}

std::string resolve_ipv4(const std::string& name) {
  addrinfo hints{};
  hints.ai_family = AF_INET;
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0) return {};
  std::string address = ipv4_text(found->ai_addr);
  ::freeaddrinfo(found);
  return address;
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
  const bool is_ours = std::count(addresses.begin(), addresses.end(), resolve_ipv4(name)) > 0;
  return is_ours ? name : addresses.front();
}

}  // namespace hyps::cli
