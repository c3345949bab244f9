// Jobs of people: many pictures at once, some of them bad, and jobs that nobody wants any more.
#include <filesystem>

#include "common/base/json.hpp"
#include "tests/support/shapes_cluster.hpp"
#include "up.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

class PeoplesJobs : public ShapesCluster {
 protected:
  void SetUp() override { start_and_deploy(); }
};

TEST_F(PeoplesJobs, OfAFolderAreItsPicturesAndABadOneCostsItsOwnRow) {
  const auto folder = cluster_.folder() / "photos";
  std::filesystem::create_directory(folder);
  std::filesystem::copy(source("models/images/star.jpg"), folder / "b.jpg");
  std::ofstream(folder / "a.npy") << "too large";
  std::filesystem::resize_file(folder / "a.npy", 17U << 20U);
  std::ofstream(folder / "notes.txt") << "no picture";
  const Outcome outcome = cluster_.hyps({"infer", folder.string(), "--top", "2", "-o", "json"});
  EXPECT_EQ(outcome.code, 1) << outcome.errors;
  EXPECT_THAT(outcome.errors, HasSubstr("1 file is not in an image format"));
  const json answers = parse_json_or_discard(outcome.output);
  ASSERT_EQ(answers.size(), 2U) << outcome.output;
  EXPECT_EQ(answers[0].value("state", ""), "not sent");
  EXPECT_EQ(answers[1].at("top").at(0).at("label"), "star");
  const Outcome table = cluster_.hyps({"infer", (folder / "b.jpg").string(), "--top", "2"});
  EXPECT_EQ(std::count(table.output.begin(), table.output.end(), '\n'), 3) << table.output;
  EXPECT_EQ(cluster_.hyps({"infer", (folder / "nobody.jpg").string()}).code, 3);
}

TEST_F(PeoplesJobs, ThatNobodyWantsAreCancelled) {
  for (const char* worker : {"w1", "w2"}) cluster_.pause(worker);
  for (const char* job : {"one", "two", "three"}) {
    client_.ask("shapes", job, pictures_[0].bytes);
  }
  EXPECT_TRUE(client_.wait_query("status", "", [](const json& status) {
    return status.at("jobs_waiting").get<int>() + status.at("jobs_running").get<int>() == 3;
  }));
  const Outcome cancelled = cluster_.hyps({"cancel", "two"});
  EXPECT_EQ(cancelled.code, 0) << cancelled.errors;
  EXPECT_THAT(cancelled.output, HasSubstr("two is cancelled"));
  EXPECT_EQ(cluster_.hyps({"cancel", "nobody"}).code, 3);
  EXPECT_EQ(cluster_.hyps({"cancel"}).code, 2);
  EXPECT_EQ(cluster_.hyps({"remove", "shapes"}).code, 6) << "it has unfinished jobs";
  const Outcome removed = cluster_.hyps({"remove", "shapes", "--force"});
  EXPECT_EQ(removed.code, 0) << removed.errors;
  EXPECT_THAT(removed.output, HasSubstr("2 jobs cancelled"));
  ASSERT_TRUE(client_.wait_answered(10'000));
  for (const char* job : {"one", "two", "three"}) EXPECT_EQ(label_of(job), "cancelled") << job;
  for (const char* worker : {"w1", "w2"}) cluster_.resume(worker);
}

TEST_F(Up, SideBySideAreFoundOneAfterTheOther) {
  start({"--workers", "1"});
  const auto second_log = home_.path() / "second.log";
  Process second(hyps_command(home_.path(), {"up", "--memory", "4M", "--workers", "1", "--dir",
                                             (home_.path() / "second").string()}),
                 second_log);
  for (int waited = 0; waited < 300; ++waited) {
    if (text_of(second_log).find("The cluster is up") != std::string::npos) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  const std::string broker = text_of(home_.path() / ".hyps/broker");
  EXPECT_EQ(hyps({"get", "workers"}).code, 0);
  EXPECT_EQ(second.terminate(), 0);
  EXPECT_NE(text_of(home_.path() / ".hyps/broker"), broker) << "that of the first again";
  EXPECT_EQ(hyps({"get", "workers"}).code, 0);
  EXPECT_EQ(up_.terminate(), 0);
  EXPECT_FALSE(std::filesystem::exists(home_.path() / ".hyps/broker"));
}

}  // namespace
}  // namespace hyps::test
