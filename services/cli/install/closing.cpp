#include "services/cli/install/closing.hpp"

#include <fmt/format.h>

#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/instructions.hpp"
#include "services/cli/cluster/stored_access_list.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/credentials.hpp"
#include "services/cli/install/installed.hpp"

namespace hyps::cli {

bool has_open_hub() {
  return !setting_of("hub", "broker_port").empty() &&
         setting_of("hub", "broker_certificate").empty();
}

Status prepare_closing() {
  // The control nodes have exchanged their secrets over an open broker, so they must join again.
  if (is_control_node()) {
    HYPS_CHECK(dissolve_control_nodes(false));
    fmt::print(
        "This machine now holds all data. On the other two control nodes, run `sudo hyps leave`, "
        "and then the command that `sudo hyps token create --zone control` prints here.\n\n");
  }
  // An authority that the broker has never used must not take the plain port from the clients.
  if (!has_own_file(kAccessListFile) || !has_own_file("ca.key")) return {};
  HYPS_CHECK(prepare_authority(kCertificates));
  HYPS_TRY(certs::Policy policy, policy_of_authority(kCertificates));
  policy.passwords = certs::Passwords::plain;
  return certs::write_policy(kCertificates, policy);
}

std::string finish_closing(const Cli& cli) {
  std::string text =
      "\nThe cluster is now closed, so the other machines must join again, and clients need the "
      "password. For devices that cannot send one, run `sudo hyps init --anonymous`.\n";
  if (number_of("gateway", "zmq_port", 0) != 0 && setting_of("gateway", "zmq_allow").empty())
    text += "The gateway does not start until zmq_allow in gateway.yaml lists Frigate's address.\n";
  const auto exposed = exposed_secrets(cli);
  return text + (exposed ? *exposed : "Run `hyps access exposed` to see what others could read.\n");
}

}  // namespace hyps::cli
