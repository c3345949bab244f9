// Cameras: of pictures that wait the newest is computed, and the others are answered as superseded.
#include <gtest/gtest.h>

#include "common/base/json.hpp"
#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class Cameras : public testing::Test {
 protected:
  explicit Cameras(const Config& config = counted_config()) : w_(config) {}
  void SetUp() override {
    w_.add_worker("w1", true);
    w_.deploy();
  }
  void photo(const std::string& job, const std::string& source = "door",
             const std::string& keep = "newest") {
    w_.step(
        UserInput{ModelName("net"), Blob::copy_of("picture " + job), job, {}, "", source, keep});
  }
  // As it is answered, which is once.
  std::string state_of(const std::string& job) {
    const auto answers = w_.answers(job);
    return answers.size() == 1 ? answers[0].at("state").get<std::string>()
                               : std::to_string(answers.size()) + " answers";
  }
  // The same network, for cameras.
  void deploy_for_cameras() {
    const ModelName net("net");
    const auto files = w_.send_deploy(net, w_.state().models.at(net).files, {.keep = "newest"});
    w_.from_manager(protocol::SetPlan{ModelName("net"), files, partition::to_json(w_.plan), {}});
    w_.run_dry();
    w_.route_all();
    w_.run_dry();
    w_.load_next();
  }

  World w_;
};

TEST_F(Cameras, HaveOnePictureComputedWhileTheNewestWaits) {
  for (const char* job : {"p1", "p2", "p3", "p4", "p5"}) photo(job);
  w_.settle();
  EXPECT_EQ(state_of("p1"), "done") << "what is computed already is finished";
  for (const char* job : {"p2", "p3", "p4"}) EXPECT_EQ(state_of(job), "superseded") << job;
  EXPECT_EQ(state_of("p5"), "done") << "the last one always is";

  const auto answer = w_.answers("p2")[0];
  EXPECT_EQ(answer["superseded_by"], "p3");
  EXPECT_EQ(answer["source"], "door");
  EXPECT_EQ(w_.answers("p5")[0]["source"], "door");
  EXPECT_EQ(w_.events("p2", "superseded").size(), 1U);
  EXPECT_EQ(w_.query("job", "p2")["timeline"].back()["event"], "superseded");
  const auto status = w_.query("status");
  EXPECT_EQ(status["jobs_done"], 2);
  EXPECT_EQ(status["jobs_failed"], 0);
  EXPECT_EQ(status["jobs_superseded"], 3);
  EXPECT_EQ(w_.disk.keys(feature_maps_of(JobId("p2"))), 0U) << "its picture takes no room";
}

TEST_F(Cameras, AreApartFromEachOtherAndFromWhoWantsAllComputed) {
  for (const char* number : {"1", "2"}) {
    photo(std::string("door") + number, "door");
    photo(std::string("gate") + number, "gate");
    photo(std::string("nobody") + number, "");
    photo(std::string("album") + number, "door", "all");
  }
  w_.settle();
  for (const char* who : {"door", "gate", "nobody", "album"}) {
    EXPECT_EQ(state_of(std::string(who) + "1"), "done") << who;
    EXPECT_EQ(state_of(std::string(who) + "2"), "done") << who;
  }
}

TEST_F(Cameras, AreWhatAModelMayBeDeployedFor) {
  for (const char* job : {"a1", "a2", "a3"}) photo(job, "", "");
  w_.settle();
  EXPECT_EQ(state_of("a2"), "done");
  EXPECT_EQ(w_.query("model", "net")["keep"], "all");
  deploy_for_cameras();
  EXPECT_EQ(w_.query("model", "net")["keep"], "newest");
  for (const char* job : {"b1", "b2", "b3"}) photo(job, "", "");
  for (const char* job : {"c1", "c2", "c3"}) photo(job, "", "all");
  w_.settle();
  EXPECT_EQ(state_of("b2"), "superseded");
  EXPECT_EQ(state_of("b3"), "done");
  for (const char* job : {"c1", "c2", "c3"}) EXPECT_EQ(state_of(job), "done") << job;
}

TEST_F(Cameras, AreToldTheSameAgainWhenTheyAskAgain) {
  for (const char* job : {"p1", "p2", "p3", "p2"}) photo(job);
  w_.settle();
  photo("p2");
  w_.settle();
  const auto answers = w_.answers("p2");
  ASSERT_GE(answers.size(), 2U);
  for (const auto& answer : answers) EXPECT_EQ(answer, answers[0]);
  EXPECT_EQ(state_of("p3"), "done");
}

TEST_F(Cameras, HaveTheNewestComputedAfterARestartToo) {
  w_.kill_worker("w1");
  for (const char* job : {"p1", "p2", "p3"}) photo(job);
  w_.run_dry();
  w_.advance(100);  // the broker has the answer of p2, and that is noted
  w_.crash_hub(w_.disk.unsynced());
  w_.start_hub();
  for (const char* job : {"p4", "p5"}) photo(job);
  w_.start_worker("w1");
  w_.settle();
  EXPECT_EQ(state_of("p1"), "superseded") << "nothing of it was there any more";
  EXPECT_EQ(w_.answers("p1")[0]["superseded_by"], "p3");
  for (const char* job : {"p2", "p4"}) EXPECT_EQ(state_of(job), "superseded") << job;
  for (const char* job : {"p3", "p5"}) EXPECT_EQ(state_of(job), "done") << job;
  w_.crash_hub();
  w_.start_hub();
  EXPECT_EQ(w_.query("job", "p4")["state"], "superseded");
  EXPECT_EQ(w_.query("job", "p4")["superseded_by"], "p5");
  EXPECT_EQ(w_.query("status")["jobs_superseded"], 3);
}

TEST_F(Cameras, AreToldWhatIsWrong) {
  photo("a", "door", "latest");
  photo("b", "front door");
  photo("c", "status");
  for (const char* job : {"a", "b", "c"}) EXPECT_EQ(state_of(job), "refused") << job;
  EXPECT_EQ(w_.answers("a")[0]["error"], "keep must be 'all' or 'newest'");
  EXPECT_TRUE(w_.state().jobs.empty());
}

class CamerasInALine : public Cameras {
 protected:
  CamerasInALine() : Cameras(one_at_a_time()) {}
  static Config one_at_a_time() {
    Config config = counted_config();
    config.jobs_in_flight = 1;
    return config;
  }
  std::size_t turn_of(const std::string& job) {
    for (std::size_t i = 0; i < w_.published.size(); ++i) {
      const auto& message = w_.published[i];
      if (message.topic != "hyps/net/output") continue;
      if (parse_json(message.payload)["job"] == job) return i;
    }
    ADD_FAILURE() << job << " has no answer";
    return 0;
  }
};

// Else a camera would have no picture computed as long as a folder is being sent.
TEST_F(CamerasInALine, KeepTheirPlaceFromPictureToPicture) {
  photo("album1", "", "all");
  photo("p1");
  photo("album2", "", "all");
  photo("p2");
  photo("album3", "", "all");
  photo("p3");
  w_.settle();
  EXPECT_EQ(state_of("p3"), "done");
  EXPECT_LT(turn_of("album1"), turn_of("p3"));
  EXPECT_LT(turn_of("p3"), turn_of("album2"));
  EXPECT_LT(turn_of("album2"), turn_of("album3"));
}

TEST_F(CamerasInALine, DoNotSupersedeWhatIsReplayed) {
  photo("p1");
  w_.settle();
  photo("p2");
  w_.request(protocol::Replay{9, JobId("p1"), JobId("again")});
  for (const char* job : {"p3", "p4"}) photo(job);
  w_.settle();
  EXPECT_EQ(state_of("again"), "done");
  EXPECT_EQ(state_of("p3"), "superseded");
}

TEST_F(Cameras, KeepTheirOrderWhenAResultIsPublishedAgain) {
  w_.broker_acknowledges = false;
  photo("p1");
  w_.run_dry();
  w_.crash_hub(w_.disk.unsynced());
  w_.start_hub();
  w_.published.clear();
  photo("p2");
  w_.run_dry();
  w_.advance(100);
  std::vector<std::string> order;
  for (const Publish& message : w_.published) {
    if (!message.answer_of.empty()) order.push_back(message.answer_of.text);
  }
  EXPECT_EQ(order, (std::vector<std::string>{"p1", "p2"}));
}

class CamerasOnAPipeline : public Cameras {
 protected:
  void SetUp() override {
    w_.plan.objective = partition::Objective::throughput;
    w_.add_worker("w2", true);
    Cameras::SetUp();
  }
};

TEST_F(CamerasOnAPipeline, HaveAPictureComputedForEachWorker) {
  for (const char* job : {"p1", "p2", "p3", "p4"}) photo(job);
  w_.settle();
  for (const char* job : {"p1", "p2", "p4"}) EXPECT_EQ(state_of(job), "done") << job;
  EXPECT_EQ(state_of("p3"), "superseded");
}

}  // namespace
}  // namespace hyps::hub
