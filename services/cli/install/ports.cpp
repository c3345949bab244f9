#include "services/cli/install/ports.hpp"

#include <fmt/format.h>

#include <string>

#include "common/api/admin/api_key.hpp"
#include "common/base/text.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/joining/exchange.hpp"
#include "services/cli/local/listeners.hpp"
#include "services/cli/local/taken_port.hpp"

namespace hyps::cli {
namespace {

constexpr const char* kAllAddresses = "0.0.0.0";
constexpr const char* kStopOtherProgram =
    "hyps needs it, so move that program to another port; `sudo ss -ltnp` names it";

// systemd removes this file when the broker stops.
bool broker_listens_on(int port) {
  const auto text = read_text_file("/run/hyps-broker/mosquitto.conf", 1U << 20U);
  const std::string line = fmt::format("\nlistener {}", port);
  return text && (("\n" + *text).find(line + "\n") != std::string::npos ||
                  ("\n" + *text).find(line + " ") != std::string::npos);
}

Status check_broker_port(int port, const std::string& advice) {
  return broker_listens_on(port) ? Status() : check_port(port, kAllAddresses, advice);
}

Status check_service_port(const std::string& service, const std::string& key, int usual) {
  const int port = number_of(service, key, usual);
  if (port == 0 || runs_here(service)) return {};
  return check_port(port, kAllAddresses,
                    fmt::format("set another {} in {}/{}.yaml", key, kSettings, service));
}

}  // namespace

Status check_own_ports(bool becomes_secure, bool serves_joins) {
  const auto advice = [](const char* which) {
    return fmt::format("set another port in the {} 'listener' of {}", which, kBrokerSettings);
  };
  HYPS_TRY(const int port, own_broker_port());
  HYPS_CHECK(check_broker_port(port, advice("first")));
  HYPS_CHECK(check_broker_port(kCertificatePort, kStopOtherProgram));
  const auto policy = certs::read_policy(kCertificates);
  if (becomes_secure || (policy && policy->passwords != certs::Passwords::plain))
    HYPS_CHECK(check_broker_port(kTlsPasswordPort, kStopOtherProgram));
  if (serves_joins && !is_active("join"))
    HYPS_CHECK(check_port(kJoinPort, kAllAddresses, kStopOtherProgram));
  HYPS_CHECK(check_service_port("gateway", "http_port", kDefaultHttpPort));
  HYPS_CHECK(check_service_port("hub", "metrics_port", 9184));
  if (const auto page = own_page_port()) {
    const Status is_free = check_broker_port(*page, "to use the dashboard, " + advice("last"));
    if (!is_free) fmt::print(stderr, "{}\n", is_free.error().message);
  }
  return {};
}

}  // namespace hyps::cli
