#include "services/cli/cluster/choose_gateway.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/video/address.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

Status choose_gateway(const Cli& cli, gateway::Camera& camera) {
  const bool needs_pin = video::is_local(camera.url) && camera.gateway.empty();
  const bool is_socket = *video::kind_of(camera.url) == video::Kind::socket;
  if (!needs_pin && !is_socket) return {};
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000), {"hyps/gateway/+/beat"}));
  std::set<std::string> ids;
  const Milliseconds start = runtime::now().steady;
  while (runtime::now().steady - start < Milliseconds(ids.empty() ? 5000 : 2500)) {
    const auto message = client->next_message(Milliseconds(100));
    const auto beat = parse_json_or_discard(message ? message->payload.text() : "");
    if (!beat.contains("id") || !beat["id"].is_string()) continue;
    const std::string id = beat["id"];
    ids.insert(id);
    // It would ignore the camera, and disagree with the others about who reads which.
    if (is_socket && !beat.contains("cameras")) {
      return invalid("tcp:// and udp:// need 0.4.0 on every gateway; upgrade " + printable(id));
    }
  }
  if (!needs_pin) return {};
  if (ids.size() != 1) {
    return invalid(fmt::format(
        "use --on to name the gateway that has this file, device or port; online are [{}]",
        fmt::join(ids, ", ")));
  }
  camera.gateway = *ids.begin();
  return {};
}

}  // namespace hyps::cli
