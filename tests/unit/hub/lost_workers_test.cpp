// What the hub reports about workers that keep failing, or that died with it.
#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

TEST(FailingWorker, IsNamedAndTriedAgainAfterAGrowingPause) {
  World w;
  w.add_worker("w1", true);
  w.deploy();
  const auto problem_after = [&](int seconds) {
    for (int i = 0; i < seconds; ++i) {
      w.advance(1000);
      w.beat();
      w.run_dry();
    }
    return w.query("status").value("problem", "");
  };
  w.workers.at("w1").fail_with =
      protocol::TaskFailure{{}, 0, protocol::FailureCode::task_failed, "no memory"};
  w.infer("first");
  EXPECT_EQ(problem_after(9), "the worker w1 cannot run net: ingest keeps failing: no memory");
  EXPECT_EQ(problem_after(60), "");
  w.infer("second");
  EXPECT_NE(problem_after(100), "");
  w.workers.at("w1").fail_with.reset();
  w.infer("third");
  EXPECT_EQ(problem_after(1), "");
}

protocol::Heartbeat report_of(const World& w, std::vector<protocol::WorkerProblem> problems) {
  return {.incarnation = w.workers.at("w1").info.incarnation, .problems = std::move(problems)};
}

TEST(FailingWorker, IsAvoidedHoweverLongItsOtherProblemsAre) {
  const std::string other(300, 'x');
  World w;
  w.add_worker("w1", true);
  w.deploy();
  auto report =
      report_of(w, {{protocol::ProblemCode::cannot_load, other, PlanId("a"), PartitionName("v01")},
                    {protocol::ProblemCode::cannot_load, "cannot be loaded: full", w.plan.id(),
                     PartitionName("v01")}});
  w.from_worker("w1", report);
  w.advance(100);
  EXPECT_EQ(w.query("status")["problem"],
            "the worker w1 cannot run net: v01 cannot be loaded: full");
}

TEST(FailingWorker, IsNotExcusedByTheMissingFileOfAnotherModel) {
  World w;
  w.add_worker("w1", true);
  w.deploy();
  const_cast<State&>(w.state()).workers.note_missing(WorkerId("w1"),
                                                     digest_of(std::string_view("other")));
  w.workers.at("w1").fail_with =
      protocol::TaskFailure{{}, 0, protocol::FailureCode::task_failed, "the card is full"};
  w.infer("job");
  w.settle();
  EXPECT_EQ(w.state().health.avoided().size(), 1U);
}

TEST(FailingWorker, BeginsAfreshWhenItSucceedsWithANewPlan) {
  World w;
  w.add_worker("w1", true);
  w.deploy();
  const auto fail_once = [&](const PlanId& plan) {
    const_cast<State&>(w.state()).health.add(
        WorkerId("w1"),
        {kNet, {plan, PartitionName("v01")}, "no", w.workers.at("w1").info.incarnation});
  };
  fail_once(PlanId("former"));
  fail_once(PlanId("former"));
  w.infer("job");
  w.settle();
  fail_once(w.plan.id());
  EXPECT_TRUE(w.state().health.avoided().empty());
}

TEST(InterruptedTask, IsRecordedOnlyIfItsWorkerDiedToo) {
  for (const bool worker_dies : {false, true}) {
    World w;
    w.add_worker("w1", true);
    w.deploy();
    w.infer("job");
    w.advance(50);
    w.crash_hub(w.disk.unsynced());
    if (worker_dies) w.start_worker("w1");
    w.start_hub();
    w.settle();
    EXPECT_EQ(w.answers("job").at(0)["recoveries"], worker_dies ? 2 : 1);
    EXPECT_EQ(w.events("job", "recovered").size(), worker_dies ? 1U : 0U);
  }
}

}  // namespace
}  // namespace hyps::hub
