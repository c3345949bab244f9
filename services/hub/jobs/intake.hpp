// Intake: accepts or refuses images, and handles the requests of clients to replay or cancel jobs.
#pragma once

#include "services/hub/jobs/backlog.hpp"
#include "services/hub/state/allowance.hpp"

namespace hyps::hub {

// Admission control (README.md, "Queues"). Each function returns nothing if there is space.
// Why a job from this source would be refused.
std::optional<Failure> refusal_reason(const State& s, const ModelName& model,
                                      const std::string& source, bool is_durable);
// Why the hub as a whole is overloaded: the disk is full, or every model's queue is.
std::string overload_reason(const State& s);
// Reports that the model's queue is full.
std::string queue_problem(const State& s, const ModelName& model);

// The number of violations that the job has caused in this process. It fails at kMaxViolations.
std::int64_t count_violations(const State& s, const JobId& job);
inline constexpr std::int64_t kMaxViolations = 2;
inline constexpr const char* kViolationError =
    "this job caused an internal error in the hub twice; please report the hub's log";

// What every outcome says about this input, including the name and job ID in a JSON payload.
JobSummary describe(const UserInput& input);

// What makes the outcome of an image the same each time that a broker delivers it.
struct Receipt {
  JobId job = {};                       // Its job gets this ID, unless the input names one.
  std::optional<Failure> refusal = {};  // From an earlier delivery.
  std::function<void(const Failure&)> write_refusal = {};  // It is published after the next sync.
};

class Intake : Rules {
 public:
  Intake(State& state, JobStore& store, Publisher& publisher, Lifecycle& lifecycle,
         Backlog& backlog);

  void restore(std::map<std::string, std::string> retained) { retained_ = std::move(retained); }
  void on_user_input(const UserInput& input, const Receipt& receipt = {});
  void on_replay(const Peer& peer, const protocol::Replay& replay);
  void on_cancel(const Peer& peer, const protocol::Cancel& cancel);
  // Starts a spot check or a recomputation, ahead of all waiting jobs. If its image cannot be
  // written, `on_failure` must forget it.
  JobId add_internal_job(JobSummary summary, const Blob& image,
                         std::function<void(const JobId&)> on_failure = {});

 private:
  JobId new_job_id();
  void refuse(const JobSummary& job, const Asker& asker, const Failure& why);
  void refuse_unstored(const Job& job, const Error& error);
  void admit(const UserInput& input, JobSummary job, const Receipt& receipt,
             const ParkedJob* parked);
  bool answer_repeated(const UserInput& input, const JobSummary& job, const ParkedJob* parked);
  void cancel_loaded(const Peer& peer, const protocol::Cancel& cancel);
  void remember_retained(const UserInput& input, const Digest& image);
  void accept(const UserInput& input, JobSummary described, const std::string& detail,
              const Io::OnStatus& then);
  void on_written(const JobId& id, const Status& status, bool is_replay, const Io::OnStatus& then);
  void on_synced(const JobId& id, const Status& status);
  void accept_replay(const JobSummary& original, const JobId& id, const Result<Blob>& image,
                     const Io::OnStatus& then);

  JobTable& jobs_;
  ModelCatalog& models_;
  OfferTable& offers_;
  FrameLoad& frame_load_;
  Random& random_;
  JobStore& store_;
  Publisher& publisher_;
  Lifecycle& lifecycle_;
  Backlog& backlog_;
  Allowance allowance_;
  // The digest of each source's latest retained image, which a bridge repeats when it reconnects.
  std::map<std::string, std::string> retained_;
};

}  // namespace hyps::hub
