// Topics. Every process but the hub is a peer with an address of its own below hyps/<role letter>/.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/ids.hpp"

namespace hyps::bus {

enum class Role : std::uint8_t { worker, manager, client, voter, hub };

// Somebody the hub talks to; or the hub, to everybody else.
struct Peer {
  Role role = Role::client;
  std::string id;
  auto operator<=>(const Peer&) const = default;
};
inline const Peer kHub{Role::hub, {}};    // whichever it is
std::string to_string(const Peer& peer);  // "worker w1"
std::string name_of(const Peer& peer);    // For messages to the user, such as "the worker w2".
const char* service_of(Role role);        // "worker": as in its status topic

std::string inbox(const Peer& peer);   // "hyps/w/w1/in"  hub → peer; frames of messages
std::string outbox(const Peer& peer);  // "hyps/w/w1/out" peer → hub
std::string all_outboxes(Role role);   // "hyps/w/+/out"
// A client who is known by name has an address for each of its connections, "alice/3f2a":
// "hyps/c/alice/3f2a/out". So the broker can hold it to its own.
inline constexpr const char* kAllNamedClients = "hyps/c/+/+/out";
std::string user_of(const Peer& client);  // "alice"; empty: it has no name
std::optional<Peer> peer_of_outbox(const std::string& topic);
// "hyps/w/w1/beat": heartbeats, besides those in the outbox, on a connection of their own.
std::string beat_topic(const WorkerId& worker);
std::optional<WorkerId> worker_of_beat(const std::string& topic);
inline constexpr const char* kAllBeats = "hyps/w/+/beat";

std::string status_topic(const std::string& service, const std::string& id);  // retained, will
inline constexpr const char* kOnline = "online";
inline constexpr const char* kOffline = "offline";
// These are user properties of a status. The first ties a last will to the process that was online,
// because a bridge may bring an old one back. The second marks an orderly stop.
inline constexpr const char* kProcessProperty = "hyps-process";
inline constexpr const char* kStoppedProperty = "hyps-stopped";
inline constexpr const char* kProtocolProperty = "hyps-protocol";  // The sender's version.
const std::string& this_process();                                 // A random ID.
struct StatusTopic {
  std::string service;  // "hub", "manager", "worker", "voter"
  std::string id;
};
std::optional<StatusTopic> parse_status_topic(const std::string& topic);
inline constexpr const char* kIncidentsTopic = "hyps/incidents";  // retained
inline constexpr const char* kAllStatus = "hyps/+/+/status";

bool is_ours(const std::string& topic);  // below hyps/

// "hyps/<model>/input", or "hyps/<model>/input/<source>". Parsed names may be invalid, so that the
// hub can refuse them.
std::string input_topic(const ModelName& model, const std::string& source = {});
std::string output_topic(const ModelName& model);
std::string short_output_topic(const ModelName& model);
std::string events_topic(const ModelName& model);
inline constexpr const char* kAllInputs = "hyps/+/input/#";
struct InputTopic {
  ModelName model;
  std::string source;  // as it is written there; empty: none is
};
std::optional<InputTopic> parse_input_topic(const std::string& topic);
// The session in which the broker keeps images for the hub (services/hub/driver/README.md). With
// certificates, it is named after the hub's certificate for this connection.
inline constexpr const char* kInputSession = "hyps-inputs";
inline constexpr const char* kInputConnection = "inputs";
inline constexpr const char* kHubClaim = "hyps/hub/claim";
inline constexpr const char* kHubStatuses = "hyps/hub/+/status";
inline constexpr const char* kClusterStatus = "hyps/status";
inline constexpr const char* kQueries = "hyps/query";  // JSON, of anybody who may write there

// A model may not be called like a role letter or service.
bool is_reserved(const ModelName& model);

}  // namespace hyps::bus
