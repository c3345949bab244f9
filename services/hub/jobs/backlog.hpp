// Backlog: keeps most of a long queue only on the disk (README.md, "Queues").
#pragma once

#include "services/hub/jobs/lifecycle.hpp"
#include "services/hub/storage/parked_jobs.hpp"

namespace hyps::hub {

class Backlog : Rules {
 public:
  Backlog(State& state, JobStore& store, Lifecycle& lifecycle)
      : Rules(state), jobs_(state.jobs), store_(store), lifecycle_(lifecycle) {}

  // Whether a new job should wait on the disk, and so must not start before its sync.
  [[nodiscard]] bool takes(const Job& job) const { return lane_for(job).has_value(); }
  // If it still takes the job, which has just been synced, this destroys it and keeps its records.
  void add(Job& job);
  void add_asker(ParkedJob job, const Asker& asker);
  // Brings a parked job back into the queue, and then calls back.
  void load(const ParkedJob& job, std::function<void()> then);
  // The model's next load is large, because its jobs are being cancelled.
  void hurry(const ModelName& model) { hurried_ = model; }
  // Loads the next jobs of each lane whose turn is near. It is called once in each round.
  void refill();

 private:
  [[nodiscard]] std::optional<DiskLane::Key> lane_for(const Job& job) const;
  void read_next(const DiskLane::Key& key, std::uint64_t count);
  void write_loaded(const DiskLane::Key& key, DiskLane lane, std::vector<ParkedJob> jobs,
                    std::function<void()> then);
  void enqueue(const ParkedJob& parked);
  void fail_without_model(Job& job);

  JobTable& jobs_;
  JobStore& store_;
  Lifecycle& lifecycle_;
  bool is_loading_ = false;
  ModelName hurried_;
  Milliseconds next_try_{0};  // After a failed read or write.
};

}  // namespace hyps::hub
