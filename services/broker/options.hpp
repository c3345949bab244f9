// What the launcher tells the plugin, as the JSON in `plugin_opt_options`.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

namespace hyps::broker {

// The launcher subscribes this absent client to the statistics and inputs, so that the plugin sees
// them.
inline constexpr const char* kStatisticsClient = "hyps:@statistics";
inline constexpr const char* kStoredBytesTopic = "$SYS/broker/store/messages/bytes";

struct Options {
  bool has_sessions = false;  // The launcher has prepared them. Otherwise, there is only the gate.
  // These are descriptors, because Mosquitto may change its user.
  int session_file = -1;
  int spool_file = -1;
  bool is_file_lasting = false;
  bool has_outward_bridge = false;  // It may pass the images on, and never have a hub.
  bool has_other_plugins = false;
  std::int64_t memory_bytes = INT64_MAX;
  // Mosquitto's limits for each client.
  std::int64_t max_queued_bytes = INT64_MAX;
  std::int64_t max_queued_messages = INT64_MAX;
  std::int64_t max_packet_bytes = INT64_MAX;
  std::string access_folder = {};  // From kAccessSetting. It is empty if the broker is open.
  std::string received_policy = {};
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Options, has_sessions, session_file, spool_file, is_file_lasting,
                                   has_outward_bridge, has_other_plugins, memory_bytes,
                                   max_queued_bytes, max_queued_messages, max_packet_bytes,
                                   received_policy)

}  // namespace hyps::broker
