#include "services/control/replica.hpp"

#include <cstdlib>

#include "services/control/records.hpp"

namespace hyps::control {
namespace {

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

Status LocalReplica::apply(Stamp stamp, store::Batch batch) {
  const std::lock_guard lock(mutex_);
  if (stamp.term != last_.term || stamp <= last_) return stale_request();
  last_ = stamp;
  if (batch.empty()) return {};
  HYPS_CHECK(store_->write(batch));
  return batch.puts.empty() ? Status() : store_->sync();
}

}  // namespace hyps::control
