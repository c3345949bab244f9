// What the launcher tells the plugin, as the JSON in `plugin_opt_options`.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

namespace hyps::broker {

// The launcher subscribes this absent client to the statistics, so that the plugin sees them.
inline constexpr const char* kStatisticsClient = "hyps:@statistics";
inline constexpr const char* kUptimeTopic = "$SYS/broker/uptime";
inline constexpr const char* kStoredTopic = "$SYS/broker/store/messages/count";
inline constexpr const char* kStoredBytesTopic = "$SYS/broker/store/messages/bytes";
inline constexpr const char* kRetainedTopic = "$SYS/broker/retained messages/count";

struct Options {
  std::string input_session;  // The client ID of the hub's session.
  int session_file = -1;      // A descriptor, because Mosquitto may change its user.
  bool is_file_lasting = false;
  bool has_other_plugins = false;
  std::int64_t memory_bytes = INT64_MAX;
  // Mosquitto's limits for each client.
  std::int64_t max_queued_bytes = INT64_MAX;
  std::int64_t max_queued_messages = INT64_MAX;
  std::int64_t max_inflight_bytes = INT64_MAX;
  std::string access_folder = {};  // From kAccessSetting. It is empty if the broker is open.
  std::string received_policy = {};
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Options, input_session, session_file, is_file_lasting,
                                   has_other_plugins, memory_bytes, max_queued_bytes,
                                   max_queued_messages, max_inflight_bytes, received_policy)

}  // namespace hyps::broker
