// The messages between the hub and the broker's plugin (services/broker/README.md).
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "common/base/json.hpp"

namespace hyps::bus::plugin {

inline constexpr const char* kReportTopic = "hyps/hub/broker";  // A retained Report.
inline constexpr const char* kResumeTopic = "hyps/hub/resume";  // A Resume.
inline constexpr const char* kMarkProperty = "hyps-result";
inline constexpr const char* kDroppedTopic = "$SYS/broker/publish/messages/dropped";

// A subscriber that stays away for longer may be forgotten.
inline constexpr std::int64_t kSessionDays = 7;
inline constexpr std::size_t kMaxSessionsPerUser = 1000;

// The number of a result in the hub's outbox. The numbers rise, but leave gaps.
using Position = std::int64_t;
inline constexpr Position kUnknown = -1;

// A result's place in the outbox. Nothing lies between `after` and `number`.
struct Mark {
  std::int64_t run = 0;  // Identifies the hub's process, because a successor may reuse numbers.
  Position after = 0;
  Position number = 0;
  bool is_repeat = false;

  [[nodiscard]] std::string text() const {
    return std::to_string(run) + ' ' + std::to_string(after) + ' ' + std::to_string(number) +
           (is_repeat ? " 1" : " 0");
  }
  static std::optional<Mark> parse(const std::string& text) {
    Mark mark;
    std::istringstream words(text);
    words >> mark.run >> mark.after >> mark.number >> mark.is_repeat;
    return words ? std::optional(mark) : std::nullopt;
  }
};

// A persistent MQTT session.
struct Session {
  std::string id;
  std::string user = {};
  std::map<std::string, int> filters = {};  // Each has its QoS.
  std::int64_t seen_day = 0;                // Days since 1970.
  Position acknowledged = kUnknown;         // It needs no result up to this one.
  bool is_new = false;  // Its client asked for a clean start, and is owed nothing.
  // Its client started clean, and MQTT 5 does not show a plugin whether the session expires.
  bool may_be_transient = false;
  bool gets_results = true;  // The hub hears only of such sessions.

  // Two users can have the same ID at different control nodes.
  [[nodiscard]] std::string key() const { return user.empty() ? id : id + '\0' + user; }
  bool operator==(const Session&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Session, id, user, filters, seen_day, acknowledged,
                                                is_new, may_be_transient, gets_results)

struct Report {
  std::int64_t run = 0;
  Position latest = 0;                  // The latest result that the broker has heard of.
  std::set<Position> wants_after = {};  // Sessions are ready for the results after these.
  std::vector<Session> sessions = {};
  std::vector<std::string> ended = {};  // The keys of sessions that their clients have given up.
  std::vector<std::string> displaced = {};  // The keys of those that exceeded their user's limit.
  bool keeps_sessions = false;              // The broker has a lasting folder.
  std::string access = {};  // Whom the gate admits, as in the hub's status. Empty without a gate.
  std::int64_t max_packet_bytes = INT64_MAX;
  std::string spool_problem = {};  // Why waiting images cannot be kept on the disk.
  // Since the broker started.
  std::int64_t images_refused = 0;
  std::int64_t messages_dropped = 0;
  bool operator==(const Report&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Report, run, latest, wants_after, sessions, ended,
                                                displaced, keeps_sessions, access, max_packet_bytes,
                                                spool_problem, images_refused, messages_dropped)

// The hub's reply to a report.
struct Resume {
  std::int64_t run = 0;
  Position latest = 0;
  std::map<std::string, Position> acknowledged = {};  // By the session's ID.
  std::vector<std::string> forgotten = {};            // The report's ended and displaced sessions.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Resume, run, latest, acknowledged, forgotten)

inline std::string encode(const nlohmann::json& message) {
  return message.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

template <typename Message>
std::optional<Message> decode(std::string_view text) {
  try {
    return parse_json(text).get<Message>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace hyps::bus::plugin
