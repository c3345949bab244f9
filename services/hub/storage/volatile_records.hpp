// Holds the records of jobs without durability, so that the core can treat all jobs alike.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "common/base/ids.hpp"
#include "common/store/store.hpp"

namespace hyps::hub {

// Thread-safe, because the bus reads feature maps on its own thread.
class VolatileRecords {
 public:
  // The job's keys belong here until its record is deleted.
  void add_job(const JobId& job);
  // Applies the entries that belong here, and returns the rest, which is for the disk.
  store::Batch absorb(store::Batch batch);
  [[nodiscard]] Result<Blob> get(std::string_view key, const store::Store& disk) const;

 private:
  mutable std::mutex mutex_;
  std::set<std::string, std::less<>> jobs_;
  const std::unique_ptr<store::Store> memory_ = store::make_memory_store();
};

}  // namespace hyps::hub
