// What each hub publishes about the control nodes (README.md, "Following the leader").
#pragma once

#include <compare>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::bus {

inline constexpr const char* kAnnouncementTopic = "hyps/hub/control";

// Every Announcement::refusal() starts with this.
inline constexpr std::string_view kRefusalPrefix = "the control node ";

struct Address {
  std::string host;
  int port = 0;

  [[nodiscard]] std::string text() const { return host + ":" + std::to_string(port); }
  auto operator<=>(const Address&) const = default;  // NOLINT(modernize-use-nullptr)
};
// Parses HOST[:PORT],HOST[:PORT],...
Result<std::vector<Address>> parse_addresses(const std::string& text, int default_port);

// A single hub announces the default value.
struct Announcement {
  struct Node {
    std::string name;
    Address broker;
    int page_port = 0;
    std::string state = {};  // Only the leader knows it. See docs/API.md.
    bool operator==(const Node&) const = default;
  };
  std::string cluster;
  std::int64_t term = 0;  // It rises with each change of leader.
  std::string node;       // The announcing node.
  std::string leader;     // Empty if that node knows no leader.
  std::vector<Node> nodes;
  bool survives_failure = false;
  std::string problem;
  bool is_retired = false;  // Another node has become the only hub.

  [[nodiscard]] bool is_from_leader() const { return !leader.empty() && leader == node; }
  // Why the announcing hub does not serve, and what to do. It is empty if the hub serves.
  [[nodiscard]] std::string refusal() const;
  bool operator==(const Announcement&) const = default;
};

nlohmann::json json_of(const Announcement& announcement);
std::string encode(const Announcement& announcement);
std::optional<Announcement> decode_announcement(std::string_view text);

}  // namespace hyps::bus
