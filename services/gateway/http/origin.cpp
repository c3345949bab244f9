#include "services/gateway/http/origin.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "common/base/text.hpp"

namespace hyps::gateway {
namespace {

// The owner of a public domain can point it at the gateway (DNS rebinding). Nobody owns these.
bool is_private_host(const std::string& host) {
  const std::string name = host.substr(0, host.find(':'));
  in_addr ignored{};
  return ::inet_pton(AF_INET, name.c_str(), &ignored) == 1 || name.find('.') == std::string::npos ||
         std::ranges::any_of(std::array{".local", ".localhost", ".home.arpa", ".internal", ".lan"},
                             [&](const char* suffix) { return name.ends_with(suffix); });
}

bool is_own(const std::string& origin, const std::string& host) {
  return origin == "http://" + host || origin == "https://" + host;
}

// A page can neither hide its browser's User-Agent nor invent an origin.
bool is_program(const std::string& agent, const std::string& origin, const std::string& host) {
  if (agent.empty()) return true;
  if (agent.find("Mozilla") != std::string::npos) return false;
  const bool could_be_page = origin.starts_with("http") || origin == "null";
  const auto is_at = [&](const std::string& name) {
    return is_own(origin, name) || is_own(origin, name + "/");
  };
  return !could_be_page || is_at("localhost") ||
         (is_private_host(host) && (is_at(host) || is_at(host.substr(0, host.rfind(':')))));
}

}  // namespace

Status check_origin(const std::string& origin, const std::string& host,
                    const std::string& trusted) {
  if (origin.empty()) return {};  // Browsers send one with every POST and every WebSocket.
  if (is_own(origin, host) && is_private_host(host)) return {};
  if (std::ranges::count(split(lower_case(trusted), ','), origin) > 0) return {};
  return Error{ErrorKind::unsupported,
               "the gateway does not trust pages from " + origin +
                   "; open the dashboard by its IP address or .local name, or add this address to "
                   "the gateway's setting dashboard_origins"};
}

Status check_websocket_origin(const http::Request& request, const std::string& trusted) {
  const std::string origin = request.header("origin");
  const std::string host = request.header("host");
  if (is_program(request.header("user-agent"), origin, host)) return {};
  return check_origin(origin, host, trusted);
}

}  // namespace hyps::gateway
