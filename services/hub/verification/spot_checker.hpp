// SpotChecker: runs images with known results among the other jobs, and compares every checkpoint
// with the reference (README.md, "Spot checks").
#pragma once

#include "common/cluster/voting/audit.hpp"
#include "services/hub/jobs/intake.hpp"
#include "services/hub/jobs/lifecycle.hpp"
#include "services/hub/verification/checker.hpp"

namespace hyps::hub {

// With the rounding of another processor, weak boxes may come and go, but not the confident ones.
voting::Likeness likeness_of_results(const Blob& made, const Blob& known);

// Describes the model's latest spot check if it was wrong, and is empty otherwise.
std::string spot_check_problem(const State& s, const ModelName& model);

class SpotChecker : Rules {
 public:
  // Reads the bytes [begin, end) of a stored file.
  using ReadRange = std::function<void(const Digest& file, std::uint64_t begin, std::uint64_t end,
                                       Io::OnRead then)>;

  SpotChecker(State& state, Lifecycle& lifecycle, Intake& intake, Reputations& reputations,
              Checker& checker);

  // A user's job was accepted. Now and then, a check follows it.
  void maybe_start(const ModelName& model);
  // The check's job has ended. It is audited, and then forgotten.
  void on_ended(const Job& job);
  // Ends the model's check without a conclusion.
  void drop(const ModelName& model);

 private:
  struct Audit;
  using AuditPtr = std::shared_ptr<Audit>;

  void on_index_read(const AuditPtr& audit, const Result<Blob>& index);
  void compare_next(const AuditPtr& audit);
  void compare(const AuditPtr& audit, const std::string& tensor, const Result<Blob>& whole);
  void judge(const Job& job, const Audit& audit);
  void accuse(const Task& task, SpotCheckNote& note);
  void give_up(const JobId& id, const std::string& why);
  void conclude(const Job& job, SpotCheckNote note);
  void forget(const JobId& id);

  JobTable& jobs_;
  SpotChecks& checks_;
  Random& random_;
  Lifecycle& lifecycle_;
  Intake& intake_;
  Reputations& reputations_;
  Checker& checker_;
  const ReadRange read_range_;
};

}  // namespace hyps::hub
