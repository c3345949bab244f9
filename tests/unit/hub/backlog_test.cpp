// Long queues, repeated deliveries of images, and floods of queries.
#include <gmock/gmock.h>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/parked_jobs.hpp"
#include "services/hub/storage/records.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class LongQueue : public testing::Test {
 protected:
  void SetUp() override {
    w.plan = uncut_plan();
    w.checks_each_step = false;
    w.add_worker("w1", true);
    w.deploy();
    w.kill_worker("w1");
  }
  void submit(
      int count, const std::function<std::string(int)>& source = [](int) { return ""; }) {
    for (; count > 0; --count, ++jobs)
      w.step(UserInput{kNet, Blob::copy_of("image"), std::to_string(jobs), {}, {}, source(jobs)});
  }
  void restart() {
    w.step(Tick{});
    w.crash_hub();
    w.start_hub();
  }
  // Returns the jobs in the order of their results.
  std::vector<std::string> compute_all() {
    w.start_worker("w1");
    w.route_all();
    w.settle(600'000);
    std::vector<std::string> done;
    for (const Publish& one : w.published) {
      if (!one.answer_of.empty()) done.push_back(one.answer_of.text);
    }
    return done;
  }
  [[nodiscard]] std::int64_t unfinished() const { return w.state().jobs.count(kNet).total(); }

  World w;
  int jobs = 0;
};

TEST_F(LongQueue, MostJobsWaitOnlyOnTheDiskAndEachGetsOneResultInOrder) {
  submit(1500);
  for (int start = 0; start < 3; ++start) {
    EXPECT_LT(w.state().jobs.size(), 1100U);
    EXPECT_EQ(unfinished(), 1500);
    restart();
  }
  EXPECT_EQ(w.query("job", "1499")["state"], "waiting");
  w.infer("1499", "image", "late/reply");
  w.infer("1498", "another image");
  EXPECT_EQ(w.answers("1498").at(0)["error_code"], "bad_request");
  EXPECT_EQ(unfinished(), 1500);
  const std::vector<std::string> done = compute_all();
  EXPECT_EQ(done.size(), 1501U);
  EXPECT_EQ(std::set(done.begin(), done.end()).size(), 1500U);
  EXPECT_EQ(std::ranges::count(w.published, "late/reply", &Publish::topic), 1);
  EXPECT_GT(std::ranges::find(done, "1400"), std::ranges::find(done, "1390"));
  EXPECT_EQ(w.disk.keys(kParkedJobs) + w.disk.keys(kParkedPlaces) + w.disk.keys(kLanes), 0U);
}

TEST_F(LongQueue, AnotherSourceDoesNotWaitBehindIt) {
  submit(1200);
  submit(1, [](int) { return "door"; });
  const std::vector<std::string> done = compute_all();
  EXPECT_LT(std::ranges::find(done, "1200") - done.begin(), 20);
}

TEST_F(LongQueue, NewNamesForEachImageDoNotFillTheMemory) {
  submit(2300, [](int number) { return "s" + std::to_string(number); });
  EXPECT_LT(w.state().jobs.size(), 2100U);
  EXPECT_EQ(unfinished(), 2300);
}

TEST_F(LongQueue, TheLaneOfAFailedModelFailsPieceByPiece) {
  submit(1500);
  auto model = *w.state().models.find(kNet);
  model.state = ModelState::failed;
  ASSERT_TRUE(w.disk.write({{{model_key(kNet), encode_model(model)}}, {}, {}, true}).ok());
  restart();
  w.disk_syncs = false;
  w.request(protocol::Cancel{1, JobId("1000"), {}});
  w.request(protocol::Cancel{2, JobId("1001"), {}});
  EXPECT_GT(w.state().jobs.count_parked(), 400);
  w.disk_syncs = true;
  w.step(Synced{});
  EXPECT_EQ(w.answers("1499").at(0)["error_code"], "model_failed");
}

TEST_F(LongQueue, ParkedJobsCanBeCancelled) {
  submit(1200);
  w.request(protocol::Cancel{1, JobId("1150"), {}});
  EXPECT_EQ(w.answers("1150").at(0)["error_code"], "cancelled");
  EXPECT_EQ(unfinished(), 1199);
  for (std::uint64_t request = 2; request < 5; ++request)
    w.request(protocol::Cancel{request, {}, kNet});
  EXPECT_EQ(unfinished(), 0);
  EXPECT_EQ(w.answers("1199").size(), 1U);
}

TEST_F(LongQueue, TheBacklogOfAnEarlierReleaseIsParkedBeforeItIsRead) {
  w.crash_hub();
  for (std::uint64_t number = 1; number <= 2200; ++number) {
    JobSummary summary;
    summary.id = JobId(std::to_string(number));
    summary.model = kNet;
    summary.state = JobState::waiting;
    summary.sequence = number;
    ParkedJob job{{summary}, 5};
    DiskLane unused;
    store::Batch batch;
    unpark(job, unused, batch);
    ASSERT_TRUE(w.disk.now().write(batch).ok());
  }
  for (int crash = 0; crash < 2; ++crash) ASSERT_TRUE(park_backlog(w.disk.now()).ok());
  w.start_hub();
  EXPECT_LT(w.state().jobs.size(), 1100U);
  EXPECT_EQ(unfinished(), 2200);
}

TEST_F(LongQueue, ADeliveryMakesOneJobWhereverTheHubDies) {
  const auto deliver = [&](std::int64_t serial) {
    w.step(QueuedInput{77, serial, UserInput{kNet, Blob::copy_of("image"), {}, {}, {}}});
  };
  for (std::int64_t serial = 1; serial <= 12; ++serial) {
    w.disk_syncs = serial % 2 == 0;
    deliver(serial);
    w.crash_hub(static_cast<std::size_t>(serial / 2 % 3));
    w.disk_syncs = true;
    w.start_hub();
    for (std::int64_t again = 1; again <= serial; ++again) deliver(again);
    EXPECT_EQ(unfinished(), serial);
  }
  w.config.keep_finished_jobs = 0;
  restart();
  EXPECT_EQ(compute_all().size(), 12U);
  w.pass(1000);
  restart();
  deliver(1);
  EXPECT_EQ(unfinished(), 0);
}

TEST_F(LongQueue, AnImageWhoseRefusalIsPublishedIsNeverAccepted) {
  const QueuedInput delivery{77, 1, UserInput{kNet, Blob::copy_of("image"), "j", {}, {}}};
  w.step(DiskFree{1, 1 << 30});
  w.disk_syncs = false;
  w.step(delivery);
  EXPECT_TRUE(w.answers("j").empty());
  ASSERT_TRUE(w.disk.sync().ok());
  w.step(Synced{});
  w.disk_syncs = true;
  w.crash_hub();
  w.start_hub();
  w.step(delivery);
  ASSERT_EQ(w.answers("j").size(), 2U);
  EXPECT_EQ(w.answers("j")[0], w.answers("j")[1]);
  EXPECT_EQ(unfinished(), 0);
  EXPECT_EQ(w.disk.keys(kInputStreams), 1U);
}

TEST(QueryFloods, TheSurplusIsRefusedAndOtherClientsAreServed) {
  World w;
  const auto is_refused = [&](const std::string& topic) {
    w.step(UserQuery{Blob::copy_of(R"({"what":"jobs"})"), topic, {}});
    return w.published.back().payload.find("overloaded") != std::string::npos;
  };
  int answered = 0;
  for (int i = 0; i < 2000; ++i) answered += is_refused("flood") ? 0 : 1;
  EXPECT_EQ(answered, 200);
  EXPECT_FALSE(is_refused("other"));
  for (int i = 0; i < 2000; ++i) answered += is_refused("flood/" + std::to_string(i)) ? 0 : 1;
  EXPECT_EQ(answered, 399);
}

}  // namespace
}  // namespace hyps::hub
