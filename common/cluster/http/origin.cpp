#include "common/cluster/http/origin.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "common/base/text.hpp"

namespace hyps::http {
namespace {

std::string without_port(const std::string& host) {
  return lower_case(host.substr(0, host.find(':')));
}

// The owner of a public domain can point it at the gateway (DNS rebinding). Nobody owns these.
bool is_private_host(const std::string& host) {
  const std::string name = without_port(host);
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

Status check_site(const Request& request, const std::string& trusted) {
  const std::string host = request.header("host");
  HYPS_CHECK(check_origin(request.header("origin"), host, trusted));
  const auto has_host = [&](const std::string& origin) {
    return without_port(origin.substr(origin.rfind('/') + 1)) == without_port(host);
  };
  if (is_private_host(host) || std::ranges::any_of(split(trusted, ','), has_host)) return {};
  return Error{ErrorKind::unsupported,
               "another web site could own the name " + without_port(host) +
                   "; use an IP address or a .local name, or add this address to the gateway's "
                   "setting dashboard_origins"};
}

bool may_be_browser(const Request& request) {
  return request.headers.contains("accept-language") || request.headers.contains("origin") ||
         request.header("user-agent").find("Mozilla") != std::string::npos;
}

Status check_websocket_origin(const Request& request, const std::string& trusted) {
  const std::string origin = request.header("origin");
  const std::string host = request.header("host");
  if (is_program(request.header("user-agent"), origin, host)) return {};
  return check_origin(origin, host, trusted);
}

}  // namespace hyps::http
