// What services log as JSON, and a real job's trace.
#include "common/base/json.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

class Logs : public ShapesCluster {};

TEST_F(Logs, EveryServiceLogsJsonIfAsked) {
  const std::vector<std::string> services{"hub", "manager", "voter", "w1"};
  for (const std::string& service : services) cluster_.set(service, "log_format=json");
  start_and_deploy();
  expect_still_answering();
  for (const std::string& service : services) cluster_.terminate(service);
  for (const std::string& service : services) {
    std::istringstream lines(cluster_.log(service));
    int count = 0;
    for (std::string line; std::getline(lines, line); ++count) {
      const json object = parse_json_or_discard(line);
      ASSERT_TRUE(object.is_object()) << service << ": " << line;
      for (const char* key : {"time", "level", "service", "event"}) {
        EXPECT_TRUE(object.contains(key)) << line;
      }
    }
    EXPECT_GT(count, 0) << service;
  }
}

TEST_F(Logs, AHealthyClusterLogsNoWarning) {
  start_and_deploy();
  expect_still_answering();
  for (const char* service : {"hub", "manager", "voter", "w1", "w2"}) {
    EXPECT_THAT(cluster_.log(service), testing::Not(testing::HasSubstr(" warning ")));
  }
  EXPECT_THAT(cluster_.log("w1") + cluster_.log("w2"), testing::Not(testing::HasSubstr(" job=")));
}

TEST_F(Logs, AJobIsWrittenAsATrace) {
  start_and_deploy();
  expect_still_answering();
  const std::string file = (cluster_.folder() / "trace.json").string();
  const Outcome written = cluster_.hyps({"logs", "good-0", "--trace", file});
  ASSERT_EQ(written.code, 0) << written.errors;
  EXPECT_EQ(written.output, "");
  const json trace = parse_json_or_discard(text_of(file));
  ASSERT_TRUE(trace.is_object()) << text_of(file);
  std::set<std::string> tracks;
  std::set<std::string> stages;
  for (const json& event : trace.at("traceEvents")) {
    if (event.at("name") == "thread_name") tracks.insert(event.at("args").at("name"));
    if (event.at("ph") == "X") stages.insert(event.at("name"));
  }
  EXPECT_THAT(tracks, testing::IsSupersetOf({"hub", "w1", "w2"}));
  EXPECT_TRUE(stages.contains("computing")) << trace;
  EXPECT_TRUE(stages.contains("job good-0")) << trace;
  EXPECT_EQ(cluster_.hyps({"logs", "--trace", file}).code, 2);
  EXPECT_EQ(cluster_.hyps({"logs", "nobody", "--trace", file}).code, 3);
  EXPECT_EQ(cluster_.hyps({"logs", "good-0", "--trace", "/no/folder"}).code, 3);
}

}  // namespace
}  // namespace hyps::test
