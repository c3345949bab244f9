// The records of the jobs that wait only on the disk (jobs/README.md, "Queues").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

struct ParkedJob {
  JobRecord record;
  std::int64_t image_bytes = 0;
  DiskLane::Key lane = {};
  std::uint64_t number = 0;  // In its lane.

  [[nodiscard]] protocol::TensorRef image() const;
};

std::string parked_job_key(const DiskLane::Key& lane, std::uint64_t number);
Blob encode_parked_job(const ParkedJob& job);
Result<ParkedJob> decode_parked_job(const Result<Blob>& record);
std::pair<std::string, Blob> lane_record(const DiskLane::Key& key, const DiskLane& lane);
std::string lane_key(const DiskLane::Key& lane);
Result<std::pair<DiskLane::Key, DiskLane>> decode_lane(const Blob& record);

// These move a job's records, but not its image. The caller adds the lane's record to the batch.
void park(ParkedJob& job, DiskLane& lane, store::Batch& batch);  // It numbers the job.
void unpark(const ParkedJob& job, DiskLane& lane, store::Batch& batch);

// Calls back with null unless the job is parked. It may do so before it returns.
void find_parked_job(const State& s, Io& io, const JobId& id,
                     const std::function<void(const ParkedJob*)>& then);

// Parks the backlog of a store from an earlier release, which may not fit into memory.
Status park_backlog(store::Store& store);

}  // namespace hyps::hub
