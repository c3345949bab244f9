#include "common/cluster/messaging/access.hpp"

#include <algorithm>
#include <array>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

namespace {

using Kinds = std::vector<std::string>;

const Kinds kNobody{};
const Kinds kPeople{"operator", "user", "home-assistant", "guest"};
const Kinds kWorkers{"worker", "open-worker"};
const Kinds kAskers{"operator", "user", "home-assistant"};  // of models
// A manager whose cluster is a worker of another one asks its own hub as an operator does.
const Kinds kAnswered{"operator", "user", "home-assistant", "guest", "manager", "gateway"};
constexpr bool kOfAllModels = true;

// Where the hub sends what somebody asked for.
constexpr const char* kOwnAnswers = "hyps/c/NAME/#";

// The hub, which all goes through, may write and read everything.
const std::vector<Right>& table() {
  static const std::vector<Right> all{
      {"hyps/MODEL/input/#", kAskers, kNobody, "images, and requests for missed results"},
      {"hyps/MODEL/output", kNobody, kAskers, "results"},
      {"hyps/MODEL/output/short", kNobody, kAskers, "short results"},
      {"hyps/MODEL/events", kNobody, kAskers, "job events"},
      {"hyps/status", kNobody, kPeople, "cluster status"},
      {kIncidentsTopic, kNobody, kPeople, "the beginning and end of incidents", kOfAllModels},
      {"hyps/query", kPeople, kNobody, "queries; only operators and guests get pictures",
       kOfAllModels},
      {kOwnAnswers, kNobody, kAnswered, "results and replies for one client"},
      {kFreeReplies, kNobody, kAskers, "results and replies on a response topic", kOfAllModels},
      {"hyps/c/hyps-operator/#", kNobody, {"operator"}, "replies for operators' dashboards"},
      {"hyps/c/hyps-guest/#", kNobody, {"guest"}, "replies for guests' dashboards"},
      {"hyps/c/NAME/+/out",
       {"operator", "manager", "gateway"},
       kNobody,
       "commands such as deploy, cancel and remove"},
      {"hyps/camera/+/switch",
       {"operator", "manager", "gateway"},
       kNobody,
       "ON or OFF for a camera"},
      {"answers/NAME/#",
       kNobody,
       {"operator", "user", "home-assistant", "manager"},
       "results for one client"},
      {"hyps/w/NAME/in", kNobody, kWorkers, "a worker's tasks and their inputs"},
      {"hyps/w/NAME/out", kWorkers, kNobody, "a worker's results"},
      {"hyps/w/NAME/beat", kWorkers, kNobody, "a worker's heartbeats"},
      {"hyps/m/NAME/in", kNobody, {"manager"}, "cluster state for a manager"},
      {"hyps/m/NAME/out", {"manager"}, kNobody, "a manager's plans"},
      {"hyps/v/NAME/in", kNobody, {"voter"}, "results to compare"},
      {"hyps/v/NAME/out", {"voter"}, kNobody, "votes"},
      {"hyps/worker/NAME/status", kWorkers, kWorkers, "online status"},
      {"hyps/manager/NAME/status", {"manager"}, {"manager"}, "online status"},
      {"hyps/voter/NAME/status", {"voter"}, {"voter"}, "online status"},
      {"hyps/gateway/NAME/status", {"gateway"}, kNobody, "online status"},
      {"hyps/gateway/+/status", kNobody, {"gateway"}, "online status"},
      {"hyps/gateway/NAME/beat", {"gateway"}, kNobody, "a gateway's heartbeats"},
      {"hyps/gateway/+/beat", kNobody, {"gateway", "operator"}, "heartbeats of all gateways"},
      {"hyps/camera/+/state", {"gateway"}, kPeople, "a camera's health", kOfAllModels},
      {"hyps/camera/+/result", {"gateway"}, kPeople, "a camera's filtered results", kOfAllModels},
      {"hyps/camera/+/events", {"gateway"}, kPeople, "a camera's events", kOfAllModels},
      {"hyps/hub/+/status",
       kNobody,
       {"manager", "voter", "worker", "open-worker", "gateway"},
       "online status"},
      {"hyps/hub/control",
       kNobody,
       {"manager", "worker", "open-worker", "gateway", "operator", "user", "home-assistant",
        "guest"},
       "the control nodes and their leader"},
      {"hyps/+/+/status", kNobody, kPeople, "online status of all services"},
      {"homeassistant/#",
       {"home-assistant", "gateway"},
       {"home-assistant", "gateway"},
       "Home Assistant's discovery and sensors, also under another prefix"},
      {kForeignTopics,
       kAskers,
       {"operator", "user", "home-assistant", "gateway"},
       "your own messages and response topics",
       kOfAllModels},
  };
  return all;
}

std::string with(std::string topic, const std::string& word, const std::string& value) {
  const std::size_t at = topic.find(word);
  return at == std::string::npos ? topic : topic.replace(at, word.size(), value);
}

bool has(const Kinds& kinds, const std::string& kind) {
  return std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
}

// The wildcard for a model must not match the topics of a worker or a camera that is called input.
bool names_model(const std::string& topic) {
  const std::size_t second = topic.find('/') + 1;
  return !is_reserved(ModelName(topic.substr(second, topic.find('/', second) - second))) &&
         (matches("hyps/+/output/short", topic) ||
          !std::ranges::any_of(std::array{kAllStatus, "hyps/camera/+/+", "hyps/gateway/+/+"},
                               [&](const char* filter) { return matches(filter, topic); }));
}

}  // namespace

std::span<const Right> rights() { return table(); }

const std::vector<std::string>& kinds_of_clients() {
  static const Kinds all{"hub",      "manager", "voter", "worker",         "open-worker",
                         "operator", "user",    "guest", "home-assistant", "gateway"};
  return all;
}

std::vector<std::string> connections_of(const std::string& kind) {
  if (kind == "hub") return {"pulse", "seat", kInputConnection};
  if (has(kWorkers, kind)) return {"pulse"};
  if (kind == "manager") return {"group"};
  return {};
}

// Before 0.6.0, anybody could be called hub-inputs. No holder's name has an @.
std::string user_of_connection(const std::string& holder, const std::string& connection) {
  return holder + (connection == kInputConnection ? "@" : "-") + connection;
}

std::string classify(const std::string& topic, const certs::Policy& policy) {
  const auto is_taken = [&](std::size_t at) {
    const std::string name = topic.substr(at, topic.find('/', at) - at);
    return name == "hyps-operator" || name == "hyps-guest" || policy.users.contains(name);
  };
  if (constexpr std::string_view kClients = "hyps/c/"; topic.starts_with(kClients))
    return is_taken(kClients.size()) || belongs_to_cluster(topic) ? topic : kFreeReplies;
  if (topic.starts_with("hyps/") || topic.starts_with("homeassistant/") || topic.starts_with('$'))
    return topic;
  if (const std::size_t at = topic.find("/device/hyps"); at != std::string::npos)
    return "homeassistant" + topic.substr(at);
  constexpr std::string_view kAnswers = "answers/";
  return topic.starts_with(kAnswers) && is_taken(kAnswers.size()) ? topic : kForeignTopics;
}

Permissions::Permissions(const certs::Holder& holder) : is_hub_(holder.role == "hub") {
  for (const Right& right : table()) {
    if (right.needs_all_models && !holder.models.empty()) continue;
    const bool is_of_model = std::string_view(right.topic).find(kModel) != std::string::npos;
    for (const std::string& model :
         is_of_model && !holder.models.empty() ? holder.models : Kinds{"+"}) {
      const Filter filter{
          is_of_model ? with(right.topic, kModel, model) : with(right.topic, kOwnName, holder.name),
          is_of_model};
      if (has(right.writers, holder.role)) written_.push_back(filter);
      if (has(right.readers, holder.role)) read_.push_back(filter);
    }
  }
}

bool Permissions::allows(const std::vector<Filter>& filters, const std::string& topic) const {
  return is_hub_ || std::ranges::any_of(filters, [&](const Filter& filter) {
           return matches(filter.text, topic) && (!filter.is_of_model || names_model(topic));
         });
}

bool belongs_to_cluster(const std::string& topic) {
  if (!is_ours(topic)) return false;
  const bool is_of_client = matches("hyps/c/+/#", topic);
  if (is_of_client) return topic.ends_with("/in") || topic.ends_with("/out");
  const std::size_t second = topic.find('/') + 1;
  if (is_reserved(ModelName(topic.substr(second, topic.find('/', second) - second)))) return true;
  return std::any_of(table().begin(), table().end(), [&](const Right& right) {
    return matches(with(with(right.topic, kOwnName, "+"), kModel, "+"), topic);
  });
}

}  // namespace hyps::bus
