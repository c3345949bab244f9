#include "common/cluster/http/credentials.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>

#include "common/base/encoding.hpp"
#include "common/base/text.hpp"

namespace hyps::http {
namespace {

struct Network {
  std::uint64_t address = 0;
  unsigned bits = 32;
};

std::optional<Network> parse_network(const std::string& text) {
  const std::size_t slash = text.find('/');
  in_addr address{};
  if (::inet_pton(AF_INET, text.substr(0, slash).c_str(), &address) != 1) return std::nullopt;
  Network network{ntohl(address.s_addr)};
  if (slash == std::string::npos) return network;
  const auto [end, error] = std::from_chars(&text[slash + 1], &text[text.size()], network.bits);
  if (error != std::errc() || *end != '\0' || network.bits > 32) return std::nullopt;
  return network;
}

}  // namespace

std::string key_in(const Request& request) {
  const auto words = split(request.header("authorization"), ' ');
  const std::string scheme = words.size() == 2 ? lower_case(words[0]) : "";
  if (scheme == "bearer") return words[1];
  // Basic credentials beside that header may be meant for a reverse proxy.
  if (scheme != "basic" || request.headers.contains("x-api-key")) {
    return request.header("x-api-key");
  }
  const std::string name_and_password = from_base64(words[1]);
  return name_and_password.substr(name_and_password.find(':') + 1);
}

bool is_network(const std::string& text) { return parse_network(text).has_value(); }

bool is_in_networks(const std::string& address, const std::string& networks) {
  const auto own = parse_network(address);
  return std::ranges::any_of(split(networks, ','), [&](const std::string& text) {
    const auto network = parse_network(text);
    return own && network && (own->address ^ network->address) >> (32 - network->bits) == 0;
  });
}

bool is_beyond_loopback(const std::string& address) {
  return is_network(address) && !is_in_networks(address, "127.0.0.0/8");
}

}  // namespace hyps::http
