#include "services/control/roster.hpp"

#include <algorithm>

#include "common/base/json.hpp"

namespace hyps::control {

std::string encode(const Roster& roster) {
  return nlohmann::json{{"term", roster.term},
                        {"leader", roster.leader},
                        {"peers", roster.peers},
                        {"dissolved", roster.is_dissolved}}
      .dump();
}

Result<Roster> decode_roster(std::string_view text) {
  try {
    const auto json = parse_json(text);
    return Roster{json.at("term"), json.at("leader"), json.at("peers"), json.at("dissolved")};
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, std::string("etcd has no roster: ") + error.what()};
  }
}

Result<Roster> admit(Roster roster, const Peer& joiner, const std::set<std::string>& failed) {
  auto& peers = roster.peers;
  if (std::ranges::count(peers, joiner.incarnation, &Peer::incarnation) > 0) return roster;
  const auto has_same_address = [&](const Peer& peer) {
    return peer.peer_url() == joiner.peer_url();
  };
  const auto namesake = std::ranges::find(peers, joiner.name, &Peer::name);
  const auto has_failed = [&](const Peer& peer) { return failed.contains(peer.name); };
  if (namesake != peers.end() && !has_same_address(*namesake) && !has_failed(*namesake)) {
    return invalid("another control node is called " + joiner.name + "; choose another name");
  }
  auto replaced =
      namesake != peers.end() ? namesake : std::ranges::find_if(peers, has_same_address);
  if (replaced == peers.end()) replaced = std::ranges::find_if(peers, has_failed);
  if (replaced != peers.end() && replaced->name == roster.leader) {
    return invalid("the leader has this address and control_port");
  }
  if (replaced != peers.end()) peers.erase(replaced);
  std::erase_if(peers, has_same_address);
  if (peers.size() >= kControlNodes) {
    return invalid("the cluster already has three control nodes; to replace one, stop it first");
  }
  peers.push_back(joiner);
  peers.back().etcd_id.clear();
  return roster;
}

MemberChange next_member_change(const Roster& roster, const std::vector<Etcd::Member>& members,
                                const std::set<std::string>& caught_up) {
  using Kind = MemberChange::Kind;
  const auto newcomer = std::ranges::find(roster.peers, "", &Peer::etcd_id);
  const bool has_newcomer = newcomer != roster.peers.end();
  for (const Etcd::Member& member : members) {
    if (std::ranges::count(roster.peers, member.id, &Peer::etcd_id) > 0) continue;
    const bool was_just_added = has_newcomer && member.peer_url == newcomer->peer_url() &&
                                member.is_learner && !member.has_started;
    return {was_just_added ? Kind::record_id : Kind::remove, member};
  }
  // etcd allows one learner at a time. Two voters would stop when either fails, so the second node
  // remains a learner until the third has asked to join.
  const auto learner = std::ranges::find(members, true, &Etcd::Member::is_learner);
  if (learner != members.end()) {
    const auto peer = std::ranges::find(roster.peers, learner->id, &Peer::etcd_id);
    const bool is_due = roster.peers.size() == kControlNodes && caught_up.contains(peer->name);
    return {is_due ? Kind::promote : Kind::none, *learner};
  }
  if (!has_newcomer) return {};
  return {Kind::add_learner, {.id = {}, .peer_url = newcomer->peer_url()}};
}

}  // namespace hyps::control
