#include "common/cluster/messaging/access.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

namespace {

using Kinds = std::vector<std::string>;

const Kinds kNobody{};
const Kinds kServices{"manager", "voter", "worker"};
const Kinds kPeople{"operator", "user", "guest"};
const Kinds kAskers{"operator", "user"};  // of models
// A manager whose cluster is a worker of another one asks its own hub as an operator does.
const Kinds kAnswered{"operator", "user", "guest", "manager", "gateway"};

// Where the hub sends what somebody asked for.
constexpr const char* kOwnAnswers = "hyps/c/NAME/#";

// The hub, which all goes through, may write and read everything.
const std::vector<Right>& table() {
  static const std::vector<Right> all{
      {"hyps/MODEL/input/NAME", kAskers, kNobody,
       "images from a named sender, and requests for missed results"},
      {"hyps/MODEL/input", {"operator"}, kNobody, "images without a sender"},
      {"hyps/MODEL/output", kNobody, kAskers, "results"},
      {"hyps/MODEL/output/short", kNobody, kAskers, "short results"},
      {"hyps/MODEL/events", kNobody, kAskers, "job events"},
      {"hyps/status", kNobody, kPeople, "cluster status"},
      {"hyps/query", {"operator", "guest"}, kNobody, "queries, including all jobs and results"},
      {kOwnAnswers, kNobody, kAnswered, "results and replies for one client"},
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
      {"answers/NAME/#", kNobody, {"operator", "user", "manager"}, "results on a response topic"},
      {"hyps/w/NAME/in", kNobody, {"worker"}, "a worker's tasks and their inputs"},
      {"hyps/w/NAME/out", {"worker"}, kNobody, "a worker's results"},
      {"hyps/w/NAME/beat", {"worker"}, kNobody, "a worker's heartbeats"},
      {"hyps/m/NAME/in", kNobody, {"manager"}, "cluster state for a manager"},
      {"hyps/m/NAME/out", {"manager"}, kNobody, "a manager's plans"},
      {"hyps/v/NAME/in", kNobody, {"voter"}, "results to compare"},
      {"hyps/v/NAME/out", {"voter"}, kNobody, "votes"},
      {"hyps/worker/NAME/status", {"worker"}, {"worker"}, "online status"},
      {"hyps/manager/NAME/status", {"manager"}, kNobody, "online status"},
      {"hyps/voter/NAME/status", {"voter"}, kNobody, "online status"},
      {"hyps/gateway/NAME/status", {"gateway"}, kNobody, "online status"},
      {"hyps/gateway/+/status", kNobody, {"gateway"}, "online status"},
      {"hyps/gateway/NAME/beat", {"gateway"}, kNobody, "a gateway's heartbeats"},
      {"hyps/gateway/+/beat", kNobody, {"gateway", "operator"}, "heartbeats of all gateways"},
      {"hyps/camera/+/state", {"gateway"}, {"operator", "guest"}, "a camera's health"},
      {"hyps/camera/+/result", {"gateway"}, {"operator", "guest"}, "a camera's filtered results"},
      {"hyps/camera/+/events", {"gateway"}, {"operator", "guest"}, "a camera's events"},
      {"hyps/hub/+/status",
       kNobody,
       {"manager", "voter", "worker", "gateway", "home-assistant"},
       "online status"},
      {"hyps/hub/control",
       kNobody,
       {"manager", "worker", "gateway", "operator", "user", "guest"},
       "the control nodes and their leader"},
      {"hyps/+/+/status", kNobody, kPeople, "online status of all services"},
      {"homeassistant/#",
       {"home-assistant", "gateway"},
       {"home-assistant", "gateway"},
       "Home Assistant discovery and sensors"},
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

std::string lines_for(const Holder& holder) {
  if (holder.kind == "hub") return "topic readwrite #\n";
  std::string lines;
  for (const Right& right : rights()) {
    const bool writes = has(right.writers, holder.kind);
    const bool reads = has(right.readers, holder.kind);
    if (!writes && !reads) continue;
    const std::string access = writes && reads ? "readwrite" : writes ? "write" : "read";
    for (const std::string& topic : topics_for(right, holder)) {
      lines += fmt::format("topic {} {}\n", access, topic);
    }
  }
  return lines;
}

}  // namespace

std::span<const Right> rights() { return table(); }

const std::vector<std::string>& kinds_of_clients() {
  static const Kinds all{"hub",  "manager", "voter",          "worker", "operator",
                         "user", "guest",   "home-assistant", "gateway"};
  return all;
}

std::vector<std::string> connections_of(const std::string& kind) {
  if (kind == "hub") return {"pulse", "seat", kInputConnection};
  if (kind == "worker") return {"pulse"};
  if (kind == "manager") return {"group"};
  return {};
}

// Before 0.6.0, anybody could be called hub-inputs. No holder's name has an @.
std::string user_of_connection(const std::string& holder, const std::string& connection) {
  return holder + (connection == kInputConnection ? "@" : "-") + connection;
}

std::vector<std::string> topics_for(const Right& right, const Holder& holder) {
  const std::string topic = with(right.topic, kOwnName, holder.name);
  if (topic.find(kModel) == std::string::npos) return {topic};
  if (holder.models.empty()) return {with(topic, kModel, "+")};
  std::vector<std::string> topics;
  for (const std::string& model : holder.models) topics.push_back(with(topic, kModel, model));
  return topics;
}

std::string access_list(const std::vector<Holder>& holders) {
  std::string list = "# Made by `hyps certs`; changes are lost.\n";
  for (const Holder& holder : holders) {
    const std::string lines = lines_for(holder);
    list += fmt::format("\n# {}\nuser {}\n{}", holder.kind, holder.name, lines);
    for (const std::string& connection : connections_of(holder.kind)) {
      const std::string user = user_of_connection(holder.name, connection);
      if (std::ranges::count(holders, user, &Holder::name) > 0) continue;
      list += fmt::format("user {}\n{}", user, lines);
    }
  }
  return list;
}

// Who may read or write a camera's results may do so with its events, and who may send commands may
// switch it. Readers of a model's results may read its short results.
std::string upgraded_access_list(const std::string& list) {
  const bool has_events = list.find("hyps/camera/+/events") != std::string::npos;
  const bool has_switch = list.find("hyps/camera/+/switch") != std::string::npos;
  const bool has_short = list.find("/output/short") != std::string::npos;
  std::string upgraded;
  std::istringstream lines(list);
  for (std::string line; std::getline(lines, line);) {
    upgraded += line + "\n";
    const std::string added = with(line, " hyps/camera/+/result", " hyps/camera/+/events");
    if (!has_events && added != line) upgraded += added + "\n";
    if (!has_short && line.starts_with("topic read hyps/") && line.ends_with("/output")) {
      upgraded += line + "/short\n";
    }
    if (!has_switch && line.starts_with("topic write hyps/c/") && line.ends_with("/+/out")) {
      upgraded += "topic write hyps/camera/+/switch\n";
    }
  }
  return upgraded.size() > list.size() + 1 ? upgraded : list;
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
