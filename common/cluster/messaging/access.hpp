// Who may write and read which topic: the one table from which come the broker's access list, the
// reference (docs/security.md) and the test that tries each of them.
#pragma once

#include <span>
#include <string>
#include <vector>

namespace hyps::bus {

// Names that mean nobody yet, in a topic: who has the right, and a model that it may use.
inline constexpr const char* kOwnName = "NAME";
inline constexpr const char* kModel = "MODEL";

struct Right {
  const char* topic;
  std::vector<std::string> writers;  // kinds of clients
  std::vector<std::string> readers;
  const char* what;
};
std::span<const Right> rights();

// hub, manager, voter, worker; operator, user, guest, home-assistant.
const std::vector<std::string>& kinds_of_clients();
// Connections that a service has besides its first: "pulse".
std::vector<std::string> connections_of(const std::string& kind);

struct Holder {
  std::string name;
  std::string kind;
  std::vector<std::string> models = {};  // empty: all
};
// The topics (filters) of a right for somebody: one, or one a model.
std::vector<std::string> topics_for(const Right& right, const Holder& holder);
// Mosquitto's acl_file. Whoever is not in it may do nothing.
std::string access_list(const std::vector<Holder>& holders);
// Adds the topics of later releases to an access list, and keeps everything else, including edits.
std::string upgraded_access_list(const std::string& list);

// Nobody may have answers sent there: others take them for the cluster's.
bool belongs_to_cluster(const std::string& topic);

// The user of a further connection.
std::string user_of_connection(const std::string& holder, const std::string& connection);

}  // namespace hyps::bus
