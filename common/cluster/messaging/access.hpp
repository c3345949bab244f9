// Who may write and read which topic. The broker's plugin, the reference and the tests all use this
// one table.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/cluster/security/policy.hpp"

namespace hyps::bus {

// In a topic of the table, these stand for the holder's name and for a model that it may use.
inline constexpr const char* kOwnName = "NAME";
inline constexpr const char* kModel = "MODEL";
// These stand for the topics that belong to nobody.
inline constexpr const char* kFreeReplies = "hyps/c/(a name that nobody has)/#";
inline constexpr const char* kForeignTopics = "(any other topic outside hyps/)";

struct Right {
  const char* topic;
  std::vector<std::string> writers;  // kinds of clients
  std::vector<std::string> readers;
  const char* what;
  bool needs_all_models = false;  // It tells of other models than a restricted user's.
};
std::span<const Right> rights();

// hub, manager, voter, worker; operator, user, guest, home-assistant.
const std::vector<std::string>& kinds_of_clients();
// Connections that a service has besides its first: "pulse".
std::vector<std::string> connections_of(const std::string& kind);

// Returns kFreeReplies, kForeignTopics, the topic under Home Assistant's default prefix, or else
// the topic itself.
std::string classify(const std::string& topic, const certs::Policy& policy);

// One holder's part of the table. It takes the topics that classify() returns.
class Permissions {
 public:
  explicit Permissions(const certs::Holder& holder);
  [[nodiscard]] bool may_write(const std::string& topic) const { return allows(written_, topic); }
  [[nodiscard]] bool may_read(const std::string& topic) const { return allows(read_, topic); }

 private:
  struct Filter {
    std::string text;
    bool is_of_model;
  };
  [[nodiscard]] bool allows(const std::vector<Filter>& filters, const std::string& topic) const;

  bool is_hub_;
  std::vector<Filter> written_;
  std::vector<Filter> read_;
};

// Nobody may have answers sent there: others take them for the cluster's.
bool belongs_to_cluster(const std::string& topic);

// The user of a further connection.
std::string user_of_connection(const std::string& holder, const std::string& connection);

// Only the holder of NAME may use a client ID that begins with "hyps:NAME:".
inline constexpr std::string_view kReservedIds = "hyps:";
inline std::string reserved_id(const std::string& holder, const std::string& id) {
  return std::string(kReservedIds) + holder + ":" + id;
}

// The broker's plugin adds these user properties. The first names the user who has sent an image.
// The second marks a query whose reply clients can read, so it must not contain a picture.
inline constexpr const char* kSenderProperty = "hyps-sender";
inline constexpr const char* kPublicProperty = "hyps-public";

}  // namespace hyps::bus
