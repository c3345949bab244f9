// Checker: has a sample of the real tasks computed again on other workers, and puts the outputs to
// the vote (README.md, "Background checks").
#pragma once

#include "services/hub/verification/check.hpp"
#include "services/hub/verification/reputations.hpp"
#include "services/hub/verification/witnesses.hpp"

namespace hyps::hub {

class Checker : Rules {
 public:
  Checker(State& state, Reputations& reputations);

  // The attempt's outputs are complete, and are about to be stored.
  void on_computed(const Task& task, const Attempt& attempt);
  // These return false if the message concerns no check.
  bool on_done(const WorkerId& worker, const protocol::TaskDone& done);
  bool on_tensor(const WorkerId& worker, const bus::Arrival& arrival);
  bool on_failed(const WorkerId& worker, const protocol::TaskFailure& failure);
  bool on_verdict(const protocol::Verdict& verdict);
  // A result of this plan was wrong, so all of its workers are checked as soon as possible.
  void hurry(const PlanId& plan);
  void tick();

 private:
  struct Subject {
    WorkerId worker;
    PlanId plan;
    std::size_t index = 0;  // The partition's index in the plan.
    auto operator<=>(const Subject&) const = default;
  };
  // The schedule and the record of one worker at one partition.
  struct Watch {
    Milliseconds due{0};
    std::int64_t verified_unix_ms = 0;  // The time of the latest task that passed, or 0.
    double cost_ms = 0;                 // What the latest check took its witness.
    WorkerId witness = {};              // It holds the partition from one check to the next.
    std::optional<Milliseconds> booked_at = {};  // The witness has time for the next check.
    int mismatches = 0;                          // In a row.
    std::string dispute = {};
    Milliseconds disputed_at{0};
    std::optional<Digest> lost_inputs = {};  // The inputs of the latest check, if it was outvoted.
  };
  struct Run {
    enum class Stage : std::uint8_t { waiting, computing, judging };
    Subject subject;
    protocol::TaskKey original;
    std::int64_t unix_ms = 0;
    std::string numerics;
    std::vector<protocol::TensorRef> inputs;
    std::uint64_t bytes = 0;
    Check check;
    WorkerId witness;
    Milliseconds since{0};
    Stage stage = Stage::waiting;
    std::map<std::string, Blob> input_data = {};
    Attempt attempt = {};  // The witness's.
    bool has_mismatch = false;
  };

  [[nodiscard]] bool is_current(const Subject& subject) const;
  [[nodiscard]] Witnesses::Request request_for(const Subject& subject,
                                               const std::string& numerics) const;
  bool prepare_witness(const Subject& subject, Watch& watch, const Task& task,
                       const Attempt& attempt);
  void begin(const Subject& subject, const Watch& watch, const Task& task, const Attempt& attempt);
  void advance(Run& run);
  void assign(Run& run);
  Run* find_computing(const WorkerId& worker, const protocol::TaskKey& task);
  void vote_if_complete(Run& run);
  void send_values(const Run& run, const std::vector<WorkerId>& workers);
  void ask_third(Run& run);
  void judge(Run& run, const protocol::Verdict& verdict);
  void pass(const Run& run);
  void count_mismatch(const Run& run);
  void release_witness(Run& run);
  // These three destroy the run.
  void give_up(Run& run);
  void fail_witness(Run& run);
  void end(Run& run);
  void update_holdings();
  void update_disputes();

  WorkerRegistry& workers_;
  BallotBox& ballots_;
  Checks& checks_;
  Random& random_;
  Reputations& reputations_;
  Witnesses witnesses_{s_};
  std::map<Subject, Watch> watches_;
  std::map<protocol::TaskKey, Run> runs_;
  Milliseconds next_review_{0};
};

}  // namespace hyps::hub
