// Collector: verifies what workers return, stores it and acknowledges it (README.md, "Outputs").
#pragma once

#include "services/hub/tasks/second_tries.hpp"
#include "services/hub/verification/checker.hpp"
#include "services/hub/verification/voting.hpp"
#include "services/hub/workers/accelerators.hpp"

namespace hyps::hub {

class Collector : Rules {
 public:
  Collector(State& state, JobStore& store, Publisher& publisher, Lifecycle& lifecycle,
            Delivery& delivery, Attempts& attempts, Voting& voting, Accelerators& accelerators,
            SecondTries& second_tries, Checker& checker);

  void on_task_done(const WorkerId& worker, const protocol::TaskDone& done);
  void on_verdict(const protocol::Verdict& verdict);
  void on_task_failed(const WorkerId& worker, protocol::TaskFailure failed);
  void on_tensor(const WorkerId& worker, const bus::Arrival& arrival);

 private:
  void update_costs(const WorkerId& id, const protocol::TaskDone& done);
  void drop_stale(const WorkerId& worker, const protocol::TaskKey& key);
  void reject(Task& task, const WorkerId& worker, const std::string& why);
  void adopt_chained(Job& job);
  void store_if_complete(Task& task, const Attempt& attempt);
  void store_outputs(Task& task, const Attempt& attempt);
  void write(Task& task, const std::shared_ptr<const Outputs>& outputs, nlohmann::json* result);
  void on_stored(Task& task, const std::vector<TimelineEvent>& events);

  JobTable& jobs_;
  WorkerRegistry& workers_;
  PlanTable& plans_;
  ModelCatalog& models_;
  SuspectTable& suspects_;
  JobStore& store_;
  Publisher& publisher_;
  Lifecycle& lifecycle_;
  Delivery& delivery_;
  Attempts& attempts_;
  Voting& voting_;
  Accelerators& accelerators_;
  SecondTries& second_tries_;
  Checker& checker_;
};

}  // namespace hyps::hub
