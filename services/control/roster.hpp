// The list of control nodes in etcd, and the pure rules for changing it (README.md, "Membership").
#pragma once

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "services/control/etcd.hpp"

namespace hyps::control {

inline constexpr const char* kRosterKey = "roster";
inline constexpr std::size_t kControlNodes = 3;
inline constexpr int kPortsPerNode = 3;

struct Peer {
  std::string name;
  std::string host;
  int port = 0;  // The first of kPortsPerNode.
  int broker_port = 0;
  int page_port = 0;
  std::uint64_t incarnation = 0;  // It differs each time that a node joins with an empty disk.
  std::string etcd_id = {};       // It is empty until etcd has added the member.

  [[nodiscard]] http::Address etcd_address() const { return {host, port}; }
  [[nodiscard]] std::string peer_url() const {
    return "https://" + host + ":" + std::to_string(port + 1);
  }
  [[nodiscard]] http::Address replica_address() const { return {host, port + 2}; }
  bool operator==(const Peer&) const = default;
};

struct Roster {
  std::int64_t term = 0;
  std::string leader;
  std::vector<Peer> peers;
  bool is_dissolved = false;  // The leader has become a single hub again.

  bool operator==(const Roster&) const = default;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Peer, name, host, port, broker_port, page_port, incarnation,
                                   etcd_id)

std::string encode(const Roster& roster);
Result<Roster> decode_roster(std::string_view text);

// Adds the joiner, in the place of its predecessor or of a failed node. `failed` holds the names of
// the nodes that have not replied for a while.
Result<Roster> admit(Roster roster, const Peer& joiner, const std::set<std::string>& failed);

// One step that brings etcd's members closer to the roster.
struct MemberChange {
  enum class Kind { none, remove, add_learner, record_id, promote };
  Kind kind = Kind::none;
  Etcd::Member member = {};
};
MemberChange next_member_change(const Roster& roster, const std::vector<Etcd::Member>& members,
                                const std::set<std::string>& caught_up);

}  // namespace hyps::control
