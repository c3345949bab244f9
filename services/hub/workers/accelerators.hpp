// Chooses a host for each accelerator, gives it routes, and supplies the samples that test it
// (README.md, "Accelerators").
#pragma once

#include "services/hub/jobs/intake.hpp"
#include "services/hub/tasks/attempts.hpp"

namespace hyps::hub {

// Whether a CPU must repeat a recheck. An accelerator's empty or full reply may lack the object
// without having judged it.
bool needs_second_opinion(const JobSummary& job, const Blob& output);

class Accelerators : Rules {
 public:
  Accelerators(State& state, Lifecycle& lifecycle, Intake& intake, Attempts& attempts);

  // Takes the definitions from the clients' records.
  void define(const std::map<std::string, std::string>& records);
  void put_known_image(const Peer& peer, const protocol::PutRecord& put);
  void on_report(const WorkerId& worker, protocol::AcceleratorReport report);
  // The worker has started, or has a new connection or a new hub, and so has dropped its orders.
  void on_hello(const WorkerId& worker);
  // A worker's output is about to be stored.
  void on_computed(const Task& task, const Attempt& attempt);
  void drop_samples(const ModelName& model);
  void update_routes();
  void tick();

 private:
  struct Sent {
    protocol::AcceleratorOrders orders;
    Milliseconds at{0};
  };

  void set_host(Accelerator& accelerator, const WorkerId& host, protocol::AcceleratorReport report);
  void update_host(Accelerator& accelerator);
  void send_orders();
  void start_sample(const Accelerator& accelerator, const ModelName& model,
                    const Result<Blob>& image, bool is_known);
  void send_sample(Accelerator& accelerator, const Task& task, const Blob& result);

  std::map<WorkerId, Accelerator>& accelerators_;
  WorkerRegistry& workers_;
  PlanTable& plans_;
  JobTable& jobs_;
  Lifecycle& lifecycle_;
  Intake& intake_;
  Attempts& attempts_;
  std::map<WorkerId, JobId> samples_;  // The latest job that was started for each accelerator.
  std::map<WorkerId, Sent> sent_;
  Milliseconds ticked_at_{0};
};

}  // namespace hyps::hub
