// FinishedJobs: summaries of finished jobs, what is kept of them, and the delivery of their
// results.
#pragma once

#include <array>
#include <set>
#include <utility>
#include <vector>

#include "services/hub/state/job.hpp"
#include "services/hub/state/recent_results.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

// A durable job keeps its timeline only in the store, and its result and askers here only until the
// broker has the result. A job without durability keeps its whole record here.
struct Finished : JobRecord {
  using Marks = std::vector<std::pair<Asker, std::string>>;
  Milliseconds since{0};
  bool has_feature_maps = true;  // of a failed job: its input
  std::int64_t feature_map_bytes = 0;
  bool published = false;
  int under_way = 0;        // messages with it that the broker has not acknowledged
  bool is_unsaved = false;  // Its record has changed since the outcome was written.
  // The outbox's mark for each addressee. It is absent until the outbox has seen the result.
  std::optional<Marks> marks = {};
};

// Finished jobs of one outcome, in the order of ending: what goes first is in front, so that a look
// at what may be kept costs as much as what goes.
struct Kept {
  using Place = std::pair<std::uint64_t, JobId>;
  std::set<Place> jobs;
  std::set<Place> with_feature_maps;
};

class FinishedJobs : public Table<JobId, Finished> {
 public:
  [[nodiscard]] const Kept& kept(JobState outcome) const { return kept_.at(slot_of(outcome)); }
  // The size of the kept feature maps, and the part of it that is in memory.
  [[nodiscard]] std::int64_t bytes() const { return bytes_; }
  [[nodiscard]] std::int64_t volatile_bytes() const { return volatile_bytes_; }
  // The jobs without durability in order of completion, and the memory of their records.
  [[nodiscard]] const std::set<Kept::Place>& volatile_jobs() const { return volatile_jobs_; }
  [[nodiscard]] std::int64_t volatile_record_bytes() const { return volatile_record_bytes_; }
  [[nodiscard]] bool has_feature_maps(const JobId& id) const {
    return contains(id) && at(id).has_feature_maps;
  }
  // The jobs whose results the broker has not acknowledged.
  [[nodiscard]] const std::set<JobId>& unannounced() const { return unannounced_; }
  [[nodiscard]] const RecentResults& recent() const { return recent_; }
  RecentResults& recent() { return recent_; }

  // Whether a job's record refers to this entry of the outbox.
  [[nodiscard]] bool needs_entry(std::int64_t number) const { return entries_.contains(number); }
  // The entries whose jobs have been removed end with this one.
  [[nodiscard]] std::int64_t last_orphaned_entry() const { return last_orphaned_entry_; }
  void note_orphaned_entry(std::int64_t number) {
    last_orphaned_entry_ = std::max(last_orphaned_entry_, number);
  }

  void add(Finished job, bool is_announced, Milliseconds now);
  // Returns false if they were dropped before.
  bool drop_feature_maps(const JobId& id);
  void remove(const JobId& id);  // REQUIRES: its feature maps are dropped.

  Finished& mark_published(const JobId& id) {
    Finished& job = rows_.at(id);
    job.published = true;
    return job;
  }
  // A message with the result is handed to the bus, and later acknowledged or refused.
  void begin_message(const JobId& id);
  void end_message(const JobId& id, bool is_sent);
  // Returns the jobs whose results have reached the broker since the last call.
  std::vector<JobId> take_announced();

 private:
  static std::size_t slot_of(JobState outcome) {
    return static_cast<std::size_t>(outcome) - static_cast<std::size_t>(JobState::done);
  }

  std::array<Kept, 3> kept_;
  std::set<JobId> unannounced_;
  std::set<std::int64_t> entries_;
  std::int64_t last_orphaned_entry_ = 0;
  RecentResults recent_;
  std::int64_t bytes_ = 0;
  std::int64_t volatile_bytes_ = 0;
  std::set<Kept::Place> volatile_jobs_;
  std::int64_t volatile_record_bytes_ = 0;
};

}  // namespace hyps::hub
