#include "common/cluster/messaging/topics.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "common/base/random.hpp"

namespace hyps::bus {

namespace {

constexpr std::string_view kRoot = "hyps";

std::vector<std::string> levels_of(const std::string& topic) {
  std::vector<std::string> levels;
  std::size_t start = 0;
  while (true) {
    const std::size_t slash = topic.find('/', start);
    levels.push_back(topic.substr(start, slash - start));
    if (slash == std::string::npos) return levels;
    start = slash + 1;
  }
}

std::string join(std::string_view a, std::string_view b, std::string_view c) {
  std::string topic(kRoot);
  for (const std::string_view level : {a, b, c}) {
    if (!level.empty()) topic.append("/").append(level);
  }
  return topic;
}

const char* letter(Role role) {
  switch (role) {
    case Role::worker:
      return "w";
    case Role::manager:
      return "m";
    case Role::client:
      return "c";
    case Role::voter:
      return "v";
    case Role::hub:
      break;  // it has no boxes
  }
  return "hub";
}

std::optional<Role> role_of(std::string_view text) {
  for (const Role role : {Role::worker, Role::manager, Role::client, Role::voter}) {
    if (text == letter(role)) return role;
  }
  return std::nullopt;
}

}  // namespace

const char* service_of(Role role) {
  switch (role) {
    case Role::worker:
      return "worker";
    case Role::manager:
      return "manager";
    case Role::client:
      return "client";
    case Role::voter:
      return "voter";
    case Role::hub:
      return "hub";
  }
  return "client";
}

std::string to_string(const Peer& peer) {
  return std::string(service_of(peer.role)) + " " + peer.id;
}

std::string inbox(const Peer& peer) { return join(letter(peer.role), peer.id, "in"); }
std::string outbox(const Peer& peer) { return join(letter(peer.role), peer.id, "out"); }
std::string all_outboxes(Role role) { return join(letter(role), "+", "out"); }

std::optional<Peer> peer_of_outbox(const std::string& topic) {
  const auto levels = levels_of(topic);
  if (levels.size() < 4 || levels[0] != kRoot || levels.back() != "out") return std::nullopt;
  const auto role = role_of(levels[1]);
  if (!role || !is_valid_name(levels[2])) return std::nullopt;
  if (levels.size() == 4) return Peer{*role, levels[2]};
  const bool is_named = levels.size() == 5 && role == Role::client && is_valid_name(levels[3]);
  return is_named ? std::optional(Peer{*role, levels[2] + "/" + levels[3]}) : std::nullopt;
}

std::string user_of(const Peer& client) {
  const std::size_t slash = client.id.find('/');
  return slash == std::string::npos ? std::string() : client.id.substr(0, slash);
}

std::string beat_topic(const WorkerId& worker) {
  return join(letter(Role::worker), worker.text, "beat");
}

std::optional<WorkerId> worker_of_beat(const std::string& topic) {
  const auto levels = levels_of(topic);
  const bool fits = levels.size() == 4 && levels[0] == kRoot && levels[1] == letter(Role::worker) &&
                    levels[3] == "beat";
  if (!fits || !is_valid_name(levels[2])) return std::nullopt;
  return WorkerId(levels[2]);
}

const std::string& this_process() {
  static const std::string id = std::to_string(random_number());
  return id;
}

std::string status_topic(const std::string& service, const std::string& id) {
  return join(service, id, "status");
}

std::optional<StatusTopic> parse_status_topic(const std::string& topic) {
  const auto levels = levels_of(topic);
  if (levels.size() != 4 || levels[0] != kRoot || levels[3] != "status") return std::nullopt;
  if (!is_valid_name(levels[1]) || !is_valid_name(levels[2])) return std::nullopt;
  return StatusTopic{levels[1], levels[2]};
}

bool is_ours(const std::string& topic) { return levels_of(topic)[0] == kRoot; }

std::string input_topic(const ModelName& model, const std::string& source) {
  return join(model.text, "input", source);
}
std::string output_topic(const ModelName& model) { return join(model.text, "output", {}); }
std::string short_output_topic(const ModelName& model) {
  return join(model.text, "output", "short");
}
std::string events_topic(const ModelName& model) { return join(model.text, "events", {}); }

std::optional<InputTopic> parse_input_topic(const std::string& topic) {
  const auto levels = levels_of(topic);
  if (levels.size() < 3 || levels[0] != kRoot || levels[2] != "input") return std::nullopt;
  // The refusal of an invalid name is published on a topic that contains it.
  constexpr std::size_t kMaxModelBytes = 256;
  if (levels[1].empty() || levels[1].size() > kMaxModelBytes ||
      levels[1].find_first_of("+#") != std::string::npos) {
    return std::nullopt;
  }
  const ModelName model(levels[1]);
  if (is_reserved(model)) return std::nullopt;  // "hyps/worker/input/status"
  return InputTopic{model, levels.size() > 3 ? topic.substr(input_topic(model).size() + 1) : ""};
}

bool is_reserved(const ModelName& model) {
  constexpr std::array<std::string_view, 10> names{
      "w", "m", "c", "v", "hub", "manager", "worker", "client", "voter", "status"};
  return std::find(names.begin(), names.end(), model.text) != names.end();
}

std::string name_of(const Peer& peer) {
  return std::string("the ") + service_of(peer.role) + " " + peer.id;
}

}  // namespace hyps::bus
