// A node's copies of large values. A replica only obeys the leader, and never reads the ledger.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/digest.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::control {

// Orders the leaders' requests, so that a replica can reject one that is stale or was delayed.
struct Stamp {
  std::int64_t term = 0;
  std::uint64_t serial = 0;
  auto operator<=>(const Stamp&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct ReplicaState {
  std::int64_t free_bytes = 0;
  bool has_consensus = false;  // The node's etcd member follows the leader.
};

// It is thread-safe.
class Replica {
 public:
  virtual ~Replica() = default;
  // Lists the copies. From then on, the replica rejects earlier terms, even after a restart.
  virtual Result<std::vector<std::string>> list(Stamp stamp) = 0;
  // The batch is on disk when this returns. It fails if the replica has restarted since list().
  virtual Result<ReplicaState> apply(Stamp stamp, store::Batch batch) = 0;
  virtual Result<Blob> get(const std::string& location) = 0;
  // Reads the copy where it is.
  virtual Result<Digest> digest(const std::string& location) {
    HYPS_TRY(const Blob value, get(location));
    return digest_of(value.bytes());
  }
  // Makes running and later calls to another machine fail.
  virtual void cancel() {}
};

class LocalReplica final : public Replica {
 public:
  explicit LocalReplica(std::shared_ptr<store::Store> store) : store_(std::move(store)) {}

  Result<std::vector<std::string>> list(Stamp stamp) override;
  Result<ReplicaState> apply(Stamp stamp, store::Batch batch) override;
  Result<Blob> get(const std::string& location) override { return store_->get(location); }
  void set_consensus(bool has_consensus) { has_consensus_ = has_consensus; }

 private:
  const std::shared_ptr<store::Store> store_;
  std::mutex mutex_;  // Serialises list() and apply().
  Stamp last_;
  std::atomic<bool> has_consensus_ = false;
};

}  // namespace hyps::control
