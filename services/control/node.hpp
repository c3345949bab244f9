// A control node: it runs etcd and the replica, and tells its hub when to lead (README.md).
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <thread>

#include "services/control/election.hpp"
#include "services/control/etcd_process.hpp"
#include "services/control/term.hpp"

namespace hyps::control {

// The public functions are for the hub's thread, and never wait for another machine.
class Node {
 public:
  // Once `stopped` is set, the node begins no term, which would only delay its successor.
  static Result<std::unique_ptr<Node>> start(Options options, Membership membership,
                                             std::shared_ptr<store::Store> store,
                                             const std::atomic<bool>& stopped);

  // While this node leads, the hub serves from this store until it has ended. Otherwise it is null.
  [[nodiscard]] std::shared_ptr<ReplicatedStore> leader_store() const;
  // The store is that of a single hub again, and this object should be destroyed.
  [[nodiscard]] bool is_dissolved() const { return is_dissolved_; }
  // The records below Options::mirrored_prefix, as of the last time that this node's mirror was
  // current. It is empty from the start of a term until then.
  [[nodiscard]] std::map<std::string, std::string> mirrored_records() const;

  // The hub calls this at each tick. Another node takes over from a leader that stops doing so.
  bus::Announcement tick(bool is_serving, bool has_broker, Shortages lacks);
  JoinReply admit(const Peer& joiner);
  // Passes a camera's switch to the leading hub, which may soon be this node's.
  void forward(const std::string& topic, const std::string& payload);
  struct Forwarded {
    std::string payload;
    Milliseconds deadline;
  };
  using ForwardedByTopic = std::map<std::string, Forwarded>;
  ForwardedByTopic take_forwarded();

 private:
  struct Joiner {
    Peer peer;
    JoinReply reply = {};
    bool is_waiting = true;
  };

  Node(Options options, Membership membership, http::Identity identity,
       std::shared_ptr<store::Store> store);
  Status listen();
  void monitor(const std::stop_token& stop, const std::atomic<bool>& hub_stopped);
  Election::Observation observe();
  void send_forwarded(http::Client& leader);
  void check_consensus(Election::Leader leader, bool lacks_quorum);
  void update_mirror();
  void lead();
  void resign();
  Result<std::unique_ptr<Term>> begin_term();
  void dissolve(const Election::Decision& decision, bool is_forced);
  void take_over(const std::string& why);
  void publish(bus::Announcement report);
  [[nodiscard]] const Peer* etcd_leader() const;

  const Options options_;
  Membership membership_;
  const http::Identity identity_;
  const std::shared_ptr<store::Store> store_;
  const std::shared_ptr<LocalReplica> replica_;
  std::atomic<Milliseconds> healthy_until_{};
  std::atomic<bool> has_broker_ = false;
  std::atomic<bool> is_dissolved_ = false;

  // Only the monitor thread uses these.
  const std::shared_ptr<EtcdProcess> process_;
  Etcd etcd_;
  Etcd::Health health_;
  Roster roster_;
  std::map<std::uint64_t, http::Client> hubs_;  // By incarnation.
  const std::shared_ptr<Mirror> mirror_ = std::make_shared<Mirror>();
  Milliseconds mirror_due_{0};
  std::unique_ptr<Term> term_;
  std::optional<bool> is_standby_;
  std::string confirmed_leader_;  // The etcd leader through which a read has succeeded.

  mutable std::mutex mutex_;  // Guards the next six.
  std::map<std::string, std::string> mirrored_records_;
  ForwardedByTopic forwarded_;
  Shortages lacks_;
  std::shared_ptr<ReplicatedStore> leader_store_;
  bus::Announcement report_;
  std::map<std::uint64_t, Joiner> joiners_;  // By incarnation.

  std::unique_ptr<http::Server> server_;
  std::jthread monitor_;
};

}  // namespace hyps::control
