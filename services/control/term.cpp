#include "services/control/term.hpp"

#include <algorithm>

#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/control/conversion.hpp"
#include "services/control/remote_replica.hpp"

namespace hyps::control {
namespace {

constexpr Milliseconds kFailedAfter{10'000};  // A joiner may then replace the node.

std::unique_ptr<Etcd> connect_to_etcd(const Term::Context& context, Milliseconds timeout) {
  return std::make_unique<Etcd>(http::Address{"127.0.0.1", context.membership.self.port},
                                context.identity, timeout);
}

}  // namespace

Result<std::unique_ptr<Term>> Term::begin(const Context& context) {
  const std::string& name = context.membership.self.name;
  // This is etcd's own limit for a request. A commit that is repeated sooner may never succeed.
  auto etcd = connect_to_etcd(context, Milliseconds(5000) + 2 * context.options.election_timeout);
  HYPS_TRY(const std::string previous, etcd->get(kRosterKey));
  HYPS_TRY(Roster roster, decode_roster(previous));
  if (roster.is_dissolved && roster.leader != name) return invalid("this node is retired");
  roster.leader = name;
  ++roster.term;
  HYPS_TRY(auto journal,
           begin_term(std::move(etcd), seal::SecretBox(context.membership.ledger_secret), previous,
                      roster, context.mirror));
  HYPS_TRY(auto store,
           ReplicatedStore::open({context.local, context.options.placement_of,
                                  context.options.open_backup, std::move(journal), roster.term,
                                  context.options.scrub_period, context.etcd_written_bytes}));
  std::unique_ptr<Term> term(new Term(context, std::move(roster), std::move(store)));
  HYPS_CHECK(term->refresh());
  return term;
}

Term::Term(const Context& context, Roster roster, std::shared_ptr<ReplicatedStore> store)
    : context_(context),
      store_(std::move(store)),
      etcd_(connect_to_etcd(context, Milliseconds(2000))),
      roster_(std::move(roster)) {
  store_->add_node(roster_.leader, context_.replica);
}

Status Term::refresh() {
  HYPS_TRY(std::string stored, etcd_->get(kRosterKey, /*is_local=*/true));
  HYPS_TRY(Roster roster, decode_roster(stored));
  if (roster.term != roster_.term) {
    store_->end();
    return Error{ErrorKind::disconnected, roster.leader + " has become the leader"};
  }
  HYPS_TRY(members_, etcd_->members());
  roster_ = std::move(roster);
  stored_roster_ = std::move(stored);
  const auto voters = std::ranges::count(members_, false, &Etcd::Member::is_learner);
  connect_replicas();
  store_->set_required_copies(voters > 1 ? 2 : 1);
  return {};
}

void Term::connect_replicas() {
  std::erase_if(replicas_, [&](const auto& replica) {
    const bool is_gone = std::ranges::count(roster_.peers, replica.second, &Peer::incarnation) == 0;
    if (is_gone) store_->remove_node(replica.first);
    return is_gone;
  });
  for (const Peer& peer : roster_.peers) {
    if (peer.name == roster_.leader || peer.etcd_id.empty() || replicas_.contains(peer.name))
      continue;
    replicas_[peer.name] = peer.incarnation;
    store_->add_node(peer.name, make_remote_replica(peer.replica_address(), context_.identity));
  }
}

Status Term::save(const Roster& roster) {
  if (roster == roster_) return {};
  HYPS_CHECK(etcd_->write_if(kRosterKey, stored_roster_, {{kRosterKey, encode(roster)}}));
  HYPS_CHECK(refresh());
  return roster_ == roster ? Status() : Error{ErrorKind::disconnected, "the roster has changed"};
}

Status Term::change_members() {
  std::set<std::string> caught_up;
  for (const auto& [name, state] : store_->nodes()) {
    if (state.has_caught_up) caught_up.insert(name);
  }
  const auto [kind, member] = next_member_change(roster_, members_, caught_up);
  if (kind == MemberChange::Kind::none) return {};
  next_refresh_ = {};
  if (kind == MemberChange::Kind::remove) return etcd_->remove(member.id);
  if (kind == MemberChange::Kind::add_learner) return etcd_->add_learner(member.peer_url);
  if (kind == MemberChange::Kind::promote) {
    store_->set_required_copies(2);
    return etcd_->promote(member.id);
  }
  Roster roster = roster_;
  std::ranges::find(roster.peers, "", &Peer::etcd_id)->etcd_id = member.id;
  return save(roster);
}

void Term::maintain() {
  if (runtime::now().steady < next_refresh_) return;
  next_refresh_ = runtime::now().steady + Milliseconds(1000);
  Status status = refresh();
  if (status) status = change_members();
  // etcd refuses changes for a few seconds after the last one, so failures are usual.
  if (!status) runtime::log_debug("control.retrying", {{"why", status.error().message}});
}

JoinReply Term::admit(const Peer& joiner) {
  if (!refresh()) return std::nullopt;  // The joiner asks again.
  std::set<std::string> failed;
  for (const auto& [name, state] : store_->nodes()) {
    if (name != roster_.leader && state.silence >= kFailedAfter) failed.insert(name);
  }
  const auto roster = control::admit(roster_, joiner, failed);
  if (!roster) return roster.error();
  if (!save(*roster)) return std::nullopt;
  next_refresh_ = {};
  maintain();
  const auto found = std::ranges::find(roster_.peers, joiner.incarnation, &Peer::incarnation);
  if (found == roster_.peers.end() || found->etcd_id.empty()) return std::nullopt;
  Membership membership = context_.membership;
  membership.self = *found;
  membership.has_etcd_data = false;
  membership.initial_cluster.clear();
  for (const Peer& peer : roster_.peers) {
    if (peer.etcd_id.empty()) continue;
    if (!membership.initial_cluster.empty()) membership.initial_cluster += ",";
    membership.initial_cluster += peer.name + "=" + peer.peer_url();
  }
  return membership;
}

bus::Announcement Term::report() const {
  return report_as_leader(roster_, store_->nodes(), members_);
}

Status Term::dissolve(bool is_forced) {
  HYPS_CHECK(store_->export_to(*context_.local, is_forced));
  Roster roster = roster_;
  roster.is_dissolved = true;
  HYPS_CHECK(save(roster));
  store_->end();
  store_->remove_node(roster_.leader);
  return remove_membership(*context_.local);
}

}  // namespace hyps::control
