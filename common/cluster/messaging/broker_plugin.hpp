// The messages between the hub and the broker's plugin (services/broker/README.md).
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace hyps::bus::plugin {

inline constexpr const char* kReportTopic = "hyps/hub/broker";  // A retained Report.
inline constexpr const char* kResumeTopic = "hyps/hub/resume";  // A Resume.
inline constexpr const char* kTakenTopic = "hyps/hub/taken";    // The last synced input's serial.
inline constexpr const char* kMarkProperty = "hyps-result";
inline constexpr const char* kSerialProperty = "hyps-input";
// It follows the serial number of an image that the hub gets only through its session.
inline constexpr std::string_view kOnlyCopy = " only";
inline constexpr const char* kDroppedTopic = "$SYS/broker/publish/messages/dropped";

// A subscriber that stays away for longer may be forgotten.
inline constexpr std::int64_t kSessionDays = 7;
inline constexpr std::size_t kMaxSessions = 100;

// The number of a result in the hub's outbox.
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

  bool operator==(const Session&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Session, id, user, filters, seen_day, acknowledged,
                                                is_new, may_be_transient)

struct Report {
  std::int64_t run = 0;
  Position latest = 0;              // The latest result that the broker has heard of.
  Position wants_after = kUnknown;  // A session is ready for the results after this one.
  std::vector<Session> sessions = {};
  std::vector<std::string> ended = {};  // The IDs of sessions that their clients have given up.
  bool keeps_sessions = false;          // The broker has a lasting folder.
  std::string access = {};  // Whom the gate admits, as in the hub's status. Empty without a gate.
  // What a session's queue holds.
  std::int64_t max_bytes = 0;
  std::int64_t max_messages = 0;
  // Since the broker started.
  std::int64_t images_refused = 0;
  std::int64_t messages_dropped = 0;
  bool operator==(const Report&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Report, run, latest, wants_after, sessions, ended,
                                                keeps_sessions, access, max_bytes, max_messages,
                                                images_refused, messages_dropped)

// The hub's reply to a report.
struct Resume {
  std::int64_t run = 0;
  Position latest = 0;
  std::map<std::string, Position> acknowledged = {};  // By the session's ID.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Resume, run, latest, acknowledged)

inline std::string encode(const nlohmann::json& message) {
  return message.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

template <typename Message>
std::optional<Message> decode(std::string_view text) {
  try {
    return nlohmann::json::parse(text).get<Message>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace hyps::bus::plugin
