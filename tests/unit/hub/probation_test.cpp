// How a quarantined worker returns, or leaves for good.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "services/hub/verification/spot_checker.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class Quarantine : public testing::Test {
 protected:
  Quarantine() {
    partition::replicate(w.plan, {partition::Replication::Mode::majority, 3, 2});
    for (const char* id : {"w1", "w2", "w3"}) w.add_worker(id, true);
    w.deploy();
  }
  void catch_w2(const std::string& job) {
    w.workers.at("w2").lie = wrong;
    w.infer(job);
    w.pass(500);
    w.route_all();
    w.settle();
    ASSERT_TRUE(is_quarantined());
  }
  bool is_quarantined() { return w.state().workers.is_quarantined(WorkerId("w2")); }
  std::ptrdiff_t tests() { return std::ranges::count(w.logs, "worker.tested", &Log::event); }
  void ask_as(const bus::Peer& peer, const char* what, bool is_certified = false) {
    w.step(FromPeer{peer, protocol::Query{7, what, "w2"}, is_certified});
  }

  World w;
};

TEST_F(Quarantine, EndsWithoutAnyVoteOnceTheWorkerPassesItsTests) {
  catch_w2("job");
  const std::size_t published = w.answers("job").size();
  w.pass(100'000);
  EXPECT_TRUE(is_quarantined());
  EXPECT_EQ(tests(), 4) << "the pause doubles after each failure";
  w.kill_worker("w2");
  w.start_worker("w2");
  w.pass(3000);
  EXPECT_FALSE(is_quarantined());
  EXPECT_EQ(tests(), 4 + 10);
  EXPECT_TRUE(w.state().jobs.empty() && w.state().probations.empty());
  EXPECT_EQ(w.query("status")["jobs_done"], published) << "the tests are invisible";
}

TEST_F(Quarantine, AWorkerThatItsTestCrashesIsTestedLessAndLessOften) {
  catch_w2("job");
  w.workers.at("w2").mute = true;
  int crashes = 0;
  for (int second = 0; second < 100; ++second) {
    w.pass(1000);
    if (w.state().workers.at(WorkerId("w2")).credits.empty()) continue;
    ++crashes;
    w.kill_worker("w2");
    w.start_worker("w2");
    w.workers.at("w2").mute = true;
  }
  EXPECT_THAT(crashes, testing::AllOf(testing::Ge(2), testing::Le(4)));
}

TEST_F(Quarantine, AnotherProcessorDoesNotExcuseWrongBoxes) {
  const auto result = [](const char* digest, int left) {
    return Blob::of(
        fmt::format(R"({{"outputs":[{{"name":"y","shape":[1,9000],"digest":"{}"}}],"detections":[)"
                    R"({{"id":0,"label":"cat","score":0.9,"box":[{},0,{},50]}}]}})",
                    digest, left, left + 50));
  };
  EXPECT_EQ(likeness_of_results(result("a", 0), result("b", 0)), voting::Likeness::near);
  EXPECT_EQ(likeness_of_results(result("a", 0), result("b", 200)), voting::Likeness::beyond);
}

TEST_F(Quarantine, LastsLongerTheSecondTimeAndStaysOnRecord) {
  catch_w2("first");
  w.query(protocol::kReleaseWorker, "w2");
  EXPECT_FALSE(is_quarantined());
  catch_w2("second");
  w.workers.at("w2").lie = nullptr;
  w.crash_hub();
  w.start_hub();
  EXPECT_EQ(w.query("worker", "w2")["reputation"]["agreements_needed"], 20);
  w.pass(150'000);
  EXPECT_TRUE(is_quarantined());
  w.pass(60'000);
  EXPECT_FALSE(is_quarantined());
  EXPECT_EQ(w.query("status")["quarantines"].dump(), R"({"w2":2})");
}

TEST_F(Quarantine, ARetiredWorkerIsForgottenOnlyWhileItIsOffline) {
  catch_w2("job");
  EXPECT_THAT(w.query(protocol::kForgetWorker, "w2").dump(), testing::HasSubstr("is online"));
  w.kill_worker("w2");
  w.query(protocol::kForgetWorker, "w2");
  w.pass(1000);
  w.crash_hub();
  w.start_hub();
  w.pass(1000);
  EXPECT_EQ(w.query("status")["workers_offline"], 0);
  EXPECT_TRUE(w.query("status")["workers_quarantined"].empty());
}

TEST_F(Quarantine, OnlyAnOperatorEndsIt) {
  w.config.broker.certificate = "hub.crt";
  catch_w2("job");
  w.crash_hub();
  w.start_hub();
  ask_as({bus::Role::manager, "m1"}, protocol::kReleaseWorker);
  ask_as({bus::Role::client, "gateway/1"}, protocol::kReleaseWorker);
  EXPECT_TRUE(is_quarantined());
  ask_as({bus::Role::client, "alice/1"}, protocol::kReleaseWorker, /*is_certified=*/true);
  EXPECT_FALSE(is_quarantined());
}

}  // namespace
}  // namespace hyps::hub
