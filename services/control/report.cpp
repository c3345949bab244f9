#include "services/control/report.hpp"

#include <algorithm>

namespace hyps::control {
namespace {

constexpr Milliseconds kOfflineAfter{3000};

bus::Announcement list_nodes(const Roster& roster) {
  bus::Announcement report;
  report.term = roster.term;
  for (const Peer& peer : roster.peers) {
    report.nodes.push_back({peer.name, {peer.host, peer.broker_port}, peer.page_port});
  }
  return report;
}

struct Description {
  std::string state;
  std::string problem;
};

Description describe(const ReplicatedStore::NodeState& node, const Etcd::Member& member,
                     const Roster& roster) {
  const bool has_failed = !node.error.empty();
  if (node.silence >= kOfflineAfter || (has_failed && !node.has_caught_up)) {
    return {"offline", "is offline" + (has_failed ? " (" + node.error + ")" : "")};
  }
  if (!node.has_caught_up) return {"catching-up", "is catching up"};
  if (member.is_learner) {
    return {"learner", roster.peers.size() == kControlNodes ? "is catching up" : ""};
  }
  if (!node.has_consensus) return {"catching-up", "has no connection to etcd's leader"};
  return {"online", ""};
}

}  // namespace

bus::Announcement report_as_leader(const Roster& roster, const NodeStates& states,
                                   const std::vector<Etcd::Member>& members) {
  bus::Announcement report = list_nodes(roster);
  report.leader = roster.leader;
  const auto add_problem = [&](const std::string& problem) {
    report.problem += (report.problem.empty() ? "" : "; ") + problem;
  };
  for (std::size_t i = 0; i < roster.peers.size(); ++i) {
    const Peer& peer = roster.peers[i];
    const auto state = states.find(peer.name);
    const auto member = std::ranges::find(members, peer.etcd_id, &Etcd::Member::id);
    const auto [text, problem] = state == states.end() || member == members.end()
                                     ? Description{"joining", "is catching up"}
                                     : describe(state->second, *member, roster);
    report.nodes[i].state = text;
    if (!problem.empty()) add_problem(peer.name + " " + problem);
  }
  if (roster.peers.size() < kControlNodes) {
    add_problem(
        "three control nodes are needed to survive a failure; to add one, run `sudo hyps token "
        "create --zone control` on the first machine");
  }
  report.survives_failure = report.problem.empty();
  return report;
}

bus::Announcement report_as_follower(const Roster& roster, const std::string& etcd_leader,
                                     bool lacks_quorum) {
  bus::Announcement report = list_nodes(roster);
  const auto leader = std::ranges::find(roster.peers, roster.leader, &Peer::name);
  report.is_retired = roster.is_dissolved;
  if (roster.is_dissolved) {
    report.problem = "is retired, because " + roster.leader +
                     " is the only hub now; run `sudo hyps leave` here, and join that machine";
  } else if (lacks_quorum) {
    report.problem =
        "cannot reach a majority of the control nodes, so it accepts no work; start or reconnect "
        "another one";
  } else if (leader != roster.peers.end() && leader->etcd_id == etcd_leader) {
    report.leader = roster.leader;
  }
  return report;
}

}  // namespace hyps::control
