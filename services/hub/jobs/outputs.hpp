// OutputServer: sends clients the outputs of finished jobs. It recomputes those that a fused task
// did not return, in an internal job without durability.
#pragma once

#include "services/hub/jobs/intake.hpp"

namespace hyps::hub {

class OutputServer : Rules {
 public:
  OutputServer(State& state, Lifecycle& lifecycle, Intake& intake)
      : Rules(state), jobs_(state.jobs), lifecycle_(lifecycle), intake_(intake) {}

  // Streams it, or says why not.
  void on_output_get(const Peer& peer, const protocol::OutputGet& get);
  void end_recomputation(const Job& job);
  void drop_recomputations(const ModelName& model);
  void tick();

 private:
  using OnRecomputed = std::function<void(const Result<const Job*>&)>;
  struct Recomputation {
    JobId job;  // Empty while the image is being read.
    Milliseconds last_used{0};
    bool is_finished = false;  // Its job then stays for a while, for further requests.
    std::vector<OnRecomputed> waiters;
  };

  void on_record(const Peer& peer, const protocol::OutputGet& get, const JobRecord& job);
  void recompute(const JobSummary& original, OnRecomputed then);
  void start_recomputation(const JobSummary& original, const Result<Blob>& image);
  void drop_if(const Error& error, const std::function<bool(const Recomputation&)>& matches);

  JobTable& jobs_;
  Lifecycle& lifecycle_;
  Intake& intake_;
  std::map<JobId, Recomputation> recomputations_;  // By the original job.
};

}  // namespace hyps::hub
