// Dispatcher: the scheduling loop. It starts jobs, permits frames and assigns tasks (README.md).
#pragma once

#include "services/hub/verification/voting.hpp"

namespace hyps::hub {

// The task's only attempt if another worker could still take over, or else nullptr.
const Attempt* movable_attempt(const State& s, const Task& task);

class Dispatcher : Rules {
 public:
  Dispatcher(State& state, Lifecycle& lifecycle, Delivery& delivery, Attempts& attempts,
             Voting& voting);

  // Starts waiting jobs while there is capacity, and assigns ready tasks, oldest job first.
  void schedule();
  void on_offer(const Peer& gateway, const protocol::FrameOffer& offer);
  void on_urgent(const protocol::CameraUrgent& camera);
  // Expires offers, and samples the load for the status.
  void update_frame_load(bool has_backlog);
  // Speculative execution: gives overdue tasks to a second worker.
  void speculate();

 private:
  struct Occupancy;

  void start_jobs(const PlanState& plan, OfferQueue& offers, Occupancy& running);
  bool may_start_recheck();
  void send_permits(const PlanState& plan, OfferQueue& offers, Occupancy& running);
  void dispatch_ready_tasks(Job& job);
  void dispatch_if_due(Task& task);
  void dispatch_ingest_before(Task& stage, const Worker& worker);
  void dispatch(Task& task, const protocol::Route& route, const WorkerId& taken_from = {});
  void steal_if_faster(Task& task, const Attempt& attempt);
  void speculate_if_late(Task& task, const Attempt& attempt);
  void for_each_movable(void (Dispatcher::*visit)(Task&, const Attempt&));

  JobTable& jobs_;
  WorkerRegistry& workers_;
  ModelCatalog& models_;
  OfferTable& offers_;
  FrameLoad& frame_load_;
  Lifecycle& lifecycle_;
  Delivery& delivery_;
  Attempts& attempts_;
  Voting& voting_;
  Milliseconds recheck_started_at_{0};
  Milliseconds recheck_yields_until_{0};
};

}  // namespace hyps::hub
