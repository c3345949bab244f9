// Reputations: records which workers were right or wrong, and begins and ends their quarantine.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the result rests on a worker's unvoted output from a time in which it may have been
// wrong.
bool is_in_doubt(const State& s, const JobSummary& job);

class Reputations : Rules {
 public:
  explicit Reputations(State& state)
      : Rules(state), workers_(state.workers), doubted_(state.doubted) {}

  // The worker has agreed with a quorum.
  void count_agreement(const WorkerId& worker, const protocol::TaskKey& task);
  // The worker has returned a provably wrong result, so it is quarantined. Its results are in doubt
  // from `right_unix_ms` on, or else from its latest background check.
  void count_fault(const WorkerId& worker, const protocol::TaskKey& task, const std::string& why,
                   std::optional<std::int64_t> right_unix_ms = {});
  // Puts the worker's results in doubt, from this time until now.
  void doubt(const WorkerId& worker, std::int64_t from_unix_ms);
  // Chooses the jobs in doubt that retention spares. Call it now and then, because they expire.
  void spare_doubted_jobs();

  // The quarantined worker has been tested without a vote. A failed test proves no new fault.
  void count_test(const WorkerId& worker, bool has_passed);
  // An operator ends a quarantine.
  void on_release(const Peer& peer, const protocol::Query& query);

  // Where the worker was last proven faulty, and when a vote last changed its reputation.
  [[nodiscard]] const PartitionKey* wrong_at(const WorkerId& id) const {
    return lookup(wrong_at_, id);
  }
  [[nodiscard]] const Milliseconds* voted_at(const WorkerId& id) const {
    return lookup(voted_at_, id);
  }

 private:
  [[nodiscard]] bool earns_trust(const WorkerId& worker, const protocol::TaskKey& task) const;
  void count_vote(const WorkerId& worker, bool agreed);
  void save(const WorkerId& worker, bool has_changed, Io::OnStatus then = {});

  WorkerRegistry& workers_;
  std::set<JobId>& doubted_;
  std::map<WorkerId, PartitionKey> wrong_at_;
  std::map<WorkerId, Milliseconds> voted_at_;
};

}  // namespace hyps::hub
