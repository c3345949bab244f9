#include "services/cli/install/closing.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "common/api/admin/records.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/instructions.hpp"
#include "services/cli/cluster/stored_access_list.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/credentials.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/joining/admission.hpp"

namespace hyps::cli {
namespace {

// A gateway had its worker's name, and now has that of its certificate.
Status rename_gateways_of_cameras(const Cli& cli, const std::string& own_name) {
  HYPS_TRY(const auto hub, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*hub));
  for (const auto& [name, camera] : records.cameras) {
    if (camera.gateway.empty() || camera.gateway.ends_with("gateway")) continue;
    const std::string renamed = camera.gateway == own_name ? "gateway" : gateway_of(camera.gateway);
    HYPS_CHECK(patch_record(
        *hub, {kCameraRecords + name,
               Patch::between({{"gateway", camera.gateway}}, {{"gateway", renamed}})}));
  }
  return {};
}

}  // namespace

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

std::string finish_closing(const Cli& cli, const std::string& own_name) {
  std::string text =
      "\nThe cluster is now closed, so the other machines must join again, and clients need the "
      "password. For devices that cannot send one, run `sudo hyps init --anonymous`.\n";
  if (number_of("gateway", "zmq_port", 0) != 0 && setting_of("gateway", "zmq_allow").empty())
    text += "The gateway does not start until zmq_allow in gateway.yaml lists Frigate's address.\n";
  if (const Status renamed = rename_gateways_of_cameras(cli, own_name); !renamed)
    text +=
        "Check the cameras' gateways with `hyps camera list`: " + renamed.error().message + "\n";
  const auto exposed = exposed_secrets(cli);
  return text + (exposed ? *exposed : "Run `hyps access exposed` to see what others could read.\n");
}

}  // namespace hyps::cli
