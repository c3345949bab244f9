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
  w.workers.at("w1").fail_with = protocol::TaskFailed{{}, 0, false, "no memory"};
  w.infer("first");
  EXPECT_EQ(problem_after(9), "the worker w1 cannot run net: ingest keeps failing: no memory");
  EXPECT_EQ(problem_after(60), "");
  w.infer("second");
  EXPECT_NE(problem_after(100), "");
  w.workers.at("w1").fail_with.reset();
  w.infer("third");
  EXPECT_EQ(problem_after(1), "");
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
