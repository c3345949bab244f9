#include "services/control/replica.hpp"

#include <cstdlib>
#include <utility>

#include "services/control/records.hpp"

namespace hyps::control {
namespace {

constexpr std::int64_t kEtcdReserveBytes = 128 << 20;  // etcd shares the disk.

Error stale_request() { return {ErrorKind::unsupported, "the replica has seen a later request"}; }

}  // namespace

Result<std::vector<std::string>> LocalReplica::list(Stamp stamp) {
  const std::lock_guard lock(mutex_);
  const auto stored = store_->get(kTermKey);
  if (!stored && stored.error().kind == ErrorKind::io) return stored.error();
  const std::int64_t term =
      stored ? std::strtoll(std::string(stored->text()).c_str(), nullptr, 10) : 0;
  if (stamp <= last_ || stamp.term < term) return stale_request();
  store::Batch batch;
  batch.puts.emplace_back(kTermKey, Blob::of(std::to_string(stamp.term)));
  HYPS_CHECK(store_->write(batch));
  HYPS_CHECK(store_->sync());  // This also covers copies whose own sync has failed.
  last_ = stamp;
  std::vector<std::string> locations;
  for (const char* prefix : {kCopyPrefix, store::kFilePrefix}) {
    HYPS_CHECK(store_->scan_keys(prefix, [&](std::string_view key) {
      locations.emplace_back(key);
      return true;
    }));
  }
  return locations;
}

Result<ReplicaState> LocalReplica::apply(Stamp stamp, store::Batch batch) {
  const std::lock_guard lock(mutex_);
  if (stamp.term != last_.term || stamp <= last_) return stale_request();
  last_ = stamp;
  if (!batch.deletes.empty()) {
    HYPS_CHECK(store_->write({{}, std::exchange(batch.deletes, {}), {}}));
    if (store_->free_bytes() < 2 * kEtcdReserveBytes) HYPS_CHECK(store_->reclaim());
  }
  if (!batch.puts.empty()) {
    if (store_->free_bytes() < kEtcdReserveBytes) return Error{ErrorKind::io, "its disk is full"};
    HYPS_CHECK(store_->write(batch));
    HYPS_CHECK(store_->sync());
  }
  return ReplicaState{store_->free_bytes(), has_consensus_};
}

}  // namespace hyps::control
