// Follows what becomes of the partitions and jobs after one failure, and tells it in sentences.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Recovery {
 public:
  // `cause` is the first sentence. There is no worker if the hub has failed.
  Recovery(const State& s, WorkerId worker, std::string cause);

  void add_job(const JobSummary& job);
  void finish_job(const JobSummary& job);
  void count_restarted_worker() { ++restarted_; }  // While the hub was down.
  // Looks which workers hold the partitions now.
  void follow(const State& s);

  [[nodiscard]] const WorkerId& worker() const { return worker_; }
  [[nodiscard]] Milliseconds began() const { return began_; }
  [[nodiscard]] bool is_over() const { return unserved_.empty() && unfinished_.empty(); }
  [[nodiscard]] std::string story() const;

 private:
  [[nodiscard]] std::string partitions_sentence() const;
  [[nodiscard]] std::string jobs_sentence() const;

  WorkerId worker_;
  std::string cause_;
  Milliseconds began_;
  std::size_t partitions_ = 0;
  std::set<PartitionKey> unserved_;
  std::set<WorkerId> takers_;
  Milliseconds took_{0};
  std::set<JobId> unfinished_;
  std::size_t jobs_ = 0, from_checkpoints_ = 0, failed_ = 0, restarted_ = 0;
};

}  // namespace hyps::hub
