#include "services/hub/storage/volatile_records.hpp"

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

// Returns an empty string for a key or prefix that belongs to no job.
std::string_view job_in(std::string_view key) {
  for (const std::string_view prefix :
       {kJobs, kUnannounced, kFeatureMaps, kFeatureMapRefs, kUnconfirmed}) {
    if (!key.starts_with(prefix)) continue;
    key.remove_prefix(prefix.size());
    return key.substr(0, key.find('/'));
  }
  return {};
}

}  // namespace

void VolatileRecords::add_job(const JobId& job) {
  const std::lock_guard lock(mutex_);
  jobs_.insert(job.text);
}

store::Batch VolatileRecords::absorb(store::Batch batch) {
  const std::lock_guard lock(mutex_);
  if (jobs_.empty()) return batch;
  store::Batch here;
  store::Batch rest;
  rest.sync = batch.sync;
  const auto target = [&](const std::string& key) -> store::Batch& {
    return jobs_.contains(job_in(key)) ? here : rest;
  };
  for (const auto& put : batch.puts) target(put.first).puts.push_back(put);
  for (const auto& key : batch.deletes) target(key).deletes.push_back(key);
  for (const auto& prefix : batch.delete_prefixes) target(prefix).delete_prefixes.push_back(prefix);
  for (const std::string& key : here.deletes) {
    if (key.starts_with(kJobs)) jobs_.erase(std::string(job_in(key)));
  }
  (void)memory_->write(here);
  return rest;
}

Result<Blob> VolatileRecords::get(std::string_view key, const store::Store& disk) const {
  std::unique_lock lock(mutex_);
  if (jobs_.contains(job_in(key))) return memory_->get(key);
  lock.unlock();
  return disk.get(key);
}

}  // namespace hyps::hub
