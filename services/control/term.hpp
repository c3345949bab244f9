// One node's time as the leader: its replicated store, and its changes of the membership.
#pragma once

#include "services/control/joining.hpp"
#include "services/control/report.hpp"

namespace hyps::control {

// Only the node's monitor thread calls it.
class Term {
 public:
  struct Context {
    const Options& options;
    const Membership& membership;
    const http::Identity& identity;
    std::shared_ptr<store::Store> local;
    std::shared_ptr<Replica> replica;
    std::shared_ptr<Mirror> mirror;
    std::function<std::int64_t()> etcd_written_bytes;
  };

  // Claims the leadership and loads the ledger.
  static Result<std::unique_ptr<Term>> begin(const Context& context);

  [[nodiscard]] const std::shared_ptr<ReplicatedStore>& store() const { return store_; }
  // Takes the next step that moves etcd's members towards the roster.
  void maintain();
  // Adds the joiner to the roster. The reply is empty until it is also a member of etcd.
  JoinReply admit(const Peer& joiner);
  [[nodiscard]] bus::Announcement report() const;
  // Turns the local store into that of a single hub, and retires the other nodes.
  Status dissolve(bool is_forced);

 private:
  Term(const Context& context, Roster roster, std::shared_ptr<ReplicatedStore> store);
  Status refresh();
  Status save(const Roster& roster);
  Status change_members();
  void connect_replicas();

  const Context context_;
  const std::shared_ptr<ReplicatedStore> store_;
  const std::unique_ptr<Etcd> etcd_;
  Roster roster_;
  std::string stored_roster_;  // As it is in etcd.
  std::vector<Etcd::Member> members_;
  std::map<std::string, std::uint64_t> replicas_;  // The incarnations in store_, by name.
  Milliseconds next_refresh_{0};
};

}  // namespace hyps::control
