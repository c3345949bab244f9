// JobStore: what each transition of a job writes (jobs/README.md). A job without durability writes
// nothing: its tensors stay in the TensorTable, and the callbacks follow after the current event.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Both also find what is kept of finished jobs. They may call back before they return.
void read_job(const State& s, Io& io, const JobId& id,
              const std::function<void(const Result<JobRecord>&)>& then);
void read_tensor(const State& s, Io& io, const JobId& id, const std::string& name,
                 const Io::OnRead& then);
// The latest note about this tensor in the job's timeline, or null.
const CheckpointNote* find_checkpoint(const JobRecord& job, const std::string& name);
// Errors: not_found, corrupt.
void read_checkpoint(Io& io, const JobRecord& job, const std::string& name,
                     const std::function<void(const Result<cnn::Tensor>&)>& then);

// An output of an attempt.
struct TaskOutput {
  protocol::TensorRef ref;
  std::optional<Blob> data = {};  // A resident one has none.
  compression::Pieces pieces = {};
};
using Outputs = std::vector<TaskOutput>;

class JobStore : Rules {
 public:
  explicit JobStore(State& state) : Rules(state), jobs_(state.jobs), tensors_(state.tensors) {}

  // Adds a job with its image. `on_written` does not wait for a sync. If the write fails, the job
  // is destroyed after that call.
  Job& add(JobRecord record, const Blob& image, Io::OnStatus on_written);
  // Adds an unfinished job that was read from the store.
  Job& restore(JobRecord record, const std::vector<protocol::TensorRef>& checkpoints,
               Milliseconds accepted_at);

  // Writes the outputs of a task that is storing, and the outcome if they include the result. It
  // retries until it succeeds, adds them to the table and calls `then`, unless the task is reset
  // first. With `is_followed`, the job's record is left to the next checkpoint of this round.
  void write_outputs(const Task& task, const std::shared_ptr<const Outputs>& outputs,
                     bool is_followed, std::function<void(Task&)> then);
  // Writes and syncs the outcome of a job that is closing without a result.
  void write_failure(const Job& job, std::function<void()> then);
  // Deletes checkpoints, with the markers of these tasks for outputs that were used before a vote.
  void discard(const Job& job, const std::set<std::string>& tensors,
               std::vector<protocol::TaskKey> marked = {});
  // The replicas agree with the output that was used, so its marker is deleted.
  void confirm(const protocol::TaskKey& task);
  // Destroys a job whose outcome is written. Its latency then includes the wait for the disk,
  // so the caller must write the record again.
  Finished finish(Job& job);
  // Destroys a job that has only its image, and leaves its records to the caller.
  void evict(Job& job);
  // Destroys a job without an outcome, and deletes what was written of it.
  void forget(Job& job);

  void mark_announced(const std::vector<JobId>& jobs);
  void delete_tensors(const JobSummary& job);
  void save_hour(std::string record);  // That of RecentResults.
  void delete_record(const JobSummary& job);
  // Writes the records that have changed, and the deletions. It is called once in each round.
  void flush();

 private:
  struct Garbage {
    std::set<JobId> records;
    std::set<JobId> tensors;
  };

  void put_record(const Job& job, store::Batch& batch);
  void put_outcome(const Job& job, store::Batch& batch);
  [[nodiscard]] Task* find_storing(const protocol::TaskKey& key, const Outputs& outputs);
  void add_to_table(const Task& task, const Outputs& outputs);

  JobTable& jobs_;
  TensorTable& tensors_;
  Garbage new_garbage_;  // It is deleted with the next flush.
  Garbage garbage_;      // It stays here until it is deleted, or its ID is used again.
  std::map<JobId, std::set<std::string>> deleted_;  // With the outcomes of closing jobs.
};

// Whether a worker keeps an output of this size after Forget, for the job's next tasks.
inline bool keeps_output(const State& s, std::uint64_t bytes) {
  return bytes > static_cast<std::uint64_t>(s.config.share_inputs_above);
}

}  // namespace hyps::hub
