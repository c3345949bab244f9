// The store of a leading hub, for one term. Threads drive the Ledger: one commits to the journal,
// and one per node writes its copies.
#pragma once

#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "services/control/journal.hpp"
#include "services/control/ledger.hpp"
#include "services/control/replica.hpp"

namespace hyps::control {

class ReplicatedStore final : public store::Store {
 public:
  using Opener = std::function<Result<std::unique_ptr<store::Store>>(const std::filesystem::path&)>;
  struct Parts {
    std::shared_ptr<store::Store> local;
    PlacementOf placement_of;
    Opener open_backup;
    std::unique_ptr<Journal> journal;
    std::int64_t term = 0;
    Milliseconds scrub_period{0};  // Between two checks of a follower's copies, or 0.
    std::function<std::int64_t()> journal_written_bytes = [] { return 0; };
  };
  struct NodeState {
    Milliseconds silence{0};
    bool has_caught_up = false;
    std::string error;  // That of the last request.
    bool has_consensus = false;
  };

  // Discards the local values of earlier terms. Add this node's replica first.
  static Result<std::shared_ptr<ReplicatedStore>> open(Parts parts);
  ~ReplicatedStore() override;
  ReplicatedStore(const ReplicatedStore&) = delete;
  ReplicatedStore& operator=(const ReplicatedStore&) = delete;

  // One thread at a time may add and remove nodes.
  void add_node(const std::string& name, std::shared_ptr<Replica> replica);
  void remove_node(const std::string& name);
  // Call this once all nodes have been added. Nothing is replicated before.
  void set_required_copies(std::size_t copies);
  [[nodiscard]] std::map<std::string, NodeState> nodes() const;

  // Ends the term. Waiting and later syncs fail, although their writes may have been committed, so
  // the caller must not act on a failure once has_ended().
  void end();
  [[nodiscard]] bool has_ended() const;
  // Writes the ledger's records and values into a store under their own keys. A value that is lost
  // on all nodes is left out; with `skips_unreachable`, so is one that no reachable node has.
  Status export_to(store::Store& target, bool skips_unreachable) const;

  // A write returns before it is committed, like a buffered one. Only sync() makes it durable.
  Status write(std::span<const store::Batch> batches) override;
  using Store::write;
  Status sync() override;
  [[nodiscard]] bool has_backlog() const override;
  [[nodiscard]] std::vector<std::string> lost_keys() const override;
  // Errors: also overloaded, while no node with the value is reachable.
  Result<Blob> get(std::string_view key) const override;
  Status scan(std::string_view prefix,
              const std::function<bool(std::string_view, const Blob&)>& found) const override;
  Status scan_keys(std::string_view prefix,
                   const std::function<bool(std::string_view)>& found) const override;
  // The backup is the store of a single hub.
  Status backup(const std::filesystem::path& folder) const override;
  Status reclaim() override { return parts_.local->reclaim(); }
  // A single full disk among three is a failed node, and does not stop the cluster.
  [[nodiscard]] std::int64_t free_bytes() const override;
  [[nodiscard]] std::int64_t total_bytes() const override { return parts_.local->total_bytes(); }
  [[nodiscard]] std::int64_t written_bytes() const override;

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Node {
    std::string name;
    std::shared_ptr<Replica> replica;
    Milliseconds last_reply{0};
    std::string error = {};
    std::optional<std::int64_t> free_bytes = {};
    bool has_consensus = false;
    bool is_removed = false;
    Milliseconds last_scrub{0};
    std::jthread thread = {};
  };

  ReplicatedStore(Parts parts, Records records);
  [[nodiscard]] Status check_capacity(std::size_t bytes) const;  // REQUIRES: mutex_ is held.
  void run_commits();
  void run_copies(Node& node);
  Status send_work(Node& node, Ledger::Work& work, Lock& lock);
  void scrub(Node& node, Lock& lock);
  Result<Blob> read_copy(const std::string& location, const Digest& digest) const;

  const Parts parts_;
  mutable std::mutex mutex_;  // Guards the rest.
  mutable std::condition_variable changed_;
  mutable Ledger ledger_;  // A read may find that a copy needs repair.
  std::size_t required_copies_ = 0;
  std::uint64_t awaited_commit_ = 0;
  std::uint64_t next_serial_ = 1;
  std::int64_t sync_overhead_bytes_ = 0;  // An estimate for all commits.
  mutable int exports_ = 0;               // No copy is deleted during an export.
  bool has_ended_ = false;
  std::list<Node> nodes_;
  std::jthread committer_;
};

}  // namespace hyps::control
