// JobTable: the unfinished jobs, their queues and their transitions (jobs/README.md).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "services/hub/state/fair_queue.hpp"
#include "services/hub/state/job.hpp"

namespace hyps::hub {

struct JobCounts {  // Internal jobs do not count.
  std::int64_t waiting = 0;
  std::int64_t running = 0;
  [[nodiscard]] std::int64_t total() const { return waiting + running; }
};

// The jobs of one sender that wait only on the disk (jobs/README.md, "Queues").
struct DiskLane {
  using Key = std::pair<ModelName, FairQueue::Sender>;
  static constexpr const char* kShared = "*";  // In place of a source, for senders without a lane.

  // Its records have the numbers from `head` to before `tail`. Cancelled jobs leave gaps.
  std::uint64_t head = 0;
  std::uint64_t tail = 0;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  std::uint64_t last_sequence = 0;
  JobId first_loaded = {};  // The next jobs are loaded when this one leaves the queue.
};
using Lanes = std::map<DiskLane::Key, DiskLane>;

// Thousands of jobs may wait, so they are kept apart from the active (running or closing) ones, and
// no round visits them all. A job keeps its address until it is removed.
class JobTable {
 public:
  using ByPlace = std::map<std::uint64_t, Job>;
  // Lets a loop change the jobs, but not the map.
  struct Range {
    ByPlace::iterator first, last;
    [[nodiscard]] auto begin() const { return first; }
    [[nodiscard]] auto end() const { return last; }
  };

  explicit JobTable(TensorTable& tensors) : tensors_(tensors) {}

  [[nodiscard]] const Job* find(const JobId& id) const;
  Job* find(const JobId& id) { return const_cast<Job*>(std::as_const(*this).find(id)); }
  // Finds a task only if its job is bound to the plan that the key names.
  [[nodiscard]] const Task* find_task(const protocol::TaskKey& key) const;
  Task* find_task(const protocol::TaskKey& key) {
    return const_cast<Task*>(std::as_const(*this).find_task(key));
  }
  [[nodiscard]] bool contains(const JobId& id) const { return index_.contains(id); }
  [[nodiscard]] bool empty() const { return index_.empty(); }
  [[nodiscard]] std::size_t size() const { return index_.size(); }

  [[nodiscard]] const ByPlace& active() const { return active_; }
  Range active() { return {active_.begin(), active_.end()}; }
  [[nodiscard]] const ByPlace& waiting(const ModelName& model) const;
  [[nodiscard]] std::int64_t waiting_sources(const ModelName& model) const;
  // The size of the model's waiting durable images.
  [[nodiscard]] std::int64_t waiting_bytes(const ModelName& model) const;
  // The one waiting frame of each camera.
  [[nodiscard]] const std::map<Line, JobId>& newest() const { return newest_; }
  // All jobs, for a loop that may end or move them.
  [[nodiscard]] std::vector<const Job*> all() const;
  std::vector<Job*> all();
  [[nodiscard]] const Lanes& lanes() const { return lanes_; }
  Lanes& lanes() { return lanes_; }
  static DiskLane::Key sender_of(const Job& job) {
    return {job.model(), {job.summary().source, job.client_}};
  }
  [[nodiscard]] std::int64_t count_in_memory(const DiskLane::Key& sender) const;
  // The jobs in lanes. The two counts below and waiting_bytes() include them, but size() does not.
  [[nodiscard]] std::int64_t count_parked() const;
  [[nodiscard]] std::int64_t count_parked(const ModelName& model) const;
  [[nodiscard]] JobCounts count(const ModelName& model) const;
  [[nodiscard]] std::int64_t count(const Line& source) const;
  // The size of the images of jobs without durability.
  [[nodiscard]] std::int64_t volatile_bytes() const { return volatile_bytes_; }

  // One counter orders acceptances, starts and outcomes.
  std::uint64_t next_sequence() { return next_sequence_++; }
  void skip_to(std::uint64_t sequence) { next_sequence_ = std::max(next_sequence_, sequence); }

  Job& add(JobRecord record, Milliseconds accepted_at);  // REQUIRES: its image is in the table.
  // Makes the job wait, without a plan. If its camera now has two waiting frames, this returns the
  // older one, which the caller must supersede.
  Job* enqueue(Job& job);
  // The model's next waiting job that can start, in round-robin order between sources.
  Job* next_waiting(const ModelName& model, const std::function<bool(const Job&)>& can_start);
  void start(Job& job, const PlanState& plan);
  void close(Job& job, Failure failure, JobId superseded_by, Now now);
  // Both destroy the job.
  JobRecord finish(Job& job);
  void remove(Job& job) { extract_for_good(job); }
  void remove_queue(const ModelName& model) { queues_.erase(model); }  // REQUIRES: it is empty.

  // The durable jobs whose records have changed since they were written.
  std::set<JobId> take_unsaved() { return std::exchange(unsaved_, {}); }
  void mark_saved(const JobId& id) { unsaved_.erase(id); }
  void mark_started_unsaved();  // After a restart, the records tell which tasks were interrupted.

 private:
  struct Queue {
    ByPlace jobs;
    FairQueue order;
    std::int64_t internal = 0;
    std::int64_t bytes = 0;
  };
  static bool is_queued(JobState state) {
    return state == JobState::accepting || state == JobState::waiting;
  }
  ByPlace::node_type extract(const Job& job);
  Job& insert(ByPlace::node_type node);
  ByPlace::node_type extract_for_good(const Job& job);
  template <typename Transition>
  void move(Job& job, bool will_be_queued, Transition transition);

  TensorTable& tensors_;
  ByPlace active_;
  std::map<ModelName, Queue> queues_;
  Lanes lanes_;
  std::map<JobId, Job*> index_;
  std::map<Line, JobId> newest_;
  std::set<JobId> unsaved_;
  std::uint64_t next_sequence_ = 1;
  std::int64_t volatile_bytes_ = 0;
};

}  // namespace hyps::hub
