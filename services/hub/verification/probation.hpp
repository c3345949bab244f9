// Probation: tests the quarantined workers that have no votes to redeem them (README.md,
// "Probation").
#pragma once

#include <map>

#include "services/hub/jobs/intake.hpp"
#include "services/hub/jobs/lifecycle.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

class Probation : Rules {
 public:
  Probation(State& state, Lifecycle& lifecycle, Intake& intake, Reputations& reputations)
      : Rules(state),
        jobs_(state.jobs),
        tested_(state.probations),
        lifecycle_(lifecycle),
        intake_(intake),
        reputations_(reputations) {}

  void tick();
  // One of a test's two jobs has ended.
  void on_ended(Job& job);
  // Ends the tests with this model without a conclusion.
  void drop(const ModelName& model);

 private:
  struct Test {
    // A repair usually changes one of these two, and then the next test is due at once.
    std::uint64_t incarnation = 0;
    std::size_t problems = 0;
    Milliseconds due{0};
    Milliseconds pause{0};     // After a failed test.
    bool has_crashed = false;  // Its next start is then no repair.
    std::size_t count = 0;
    // These are empty between tests.
    Milliseconds deadline{0};
    JobId job;
    Blob image;
    Blob reference;                      // The result of the trusted workers.
    std::set<std::string> fingerprints;  // The fingerprints of those workers.
  };

  void notice_crash(const Worker& worker, Test& test);
  void update(const Worker& worker, Test& test);
  void begin(const Worker& worker, Test& test);
  void start_job(const WorkerId& worker, Test& test);
  void judge(const WorkerId& worker, Test& test, const Job& job);
  void end(Test& test);
  void hold(const WorkerId& worker, std::optional<TestedPartitions> partitions);

  JobTable& jobs_;
  std::map<WorkerId, TestedPartitions>& tested_;
  Lifecycle& lifecycle_;
  Intake& intake_;
  Reputations& reputations_;
  std::map<WorkerId, Test> tests_;
};

}  // namespace hyps::hub
