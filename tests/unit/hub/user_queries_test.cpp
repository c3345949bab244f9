// Queries in JSON, as anybody may ask them who may write on hyps/query.
#include <gmock/gmock.h>

#include "common/base/json.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::HasSubstr;

constexpr const char* kReplyTopic = "hyps/c/me/reply";

class HubUserQueries : public testing::Test {
 protected:
  void SetUp() override {
    w.add_worker("w1", true);
    w.deploy();
    w.beat();
    w.run_dry();
    w.infer("job1");
    w.settle();
  }
  // What is published to `topic` for it.
  std::vector<Publish> replies(const std::string& text, const std::string& topic = kReplyTopic) {
    w.published.clear();
    w.step(UserQuery{Blob::copy_of(text), topic, "number 7"});
    std::vector<Publish> found;
    for (const Publish& message : w.published) {
      if (message.topic == topic) found.push_back(message);
    }
    return found;
  }
  json reply(const std::string& text) {
    const auto found = replies(text);
    if (found.size() != 1) return json(found.size());
    EXPECT_EQ(found[0].correlation, "number 7");
    EXPECT_FALSE(found[0].retained);
    return parse_json(found[0].payload);
  }
  World w;
};

TEST_F(HubUserQueries, AreAnsweredAsTheCommandLineIs) {
  for (const char* what :
       {"workers", "models", "jobs", "failed_jobs", "partitions", "votes", "hour", "status"}) {
    EXPECT_EQ(reply(json{{"what", what}}.dump()), w.query(what)) << what;
  }
  for (const auto& [what, name] :
       {std::pair("worker", "w1"), std::pair("model", "net"), std::pair("job", "job1")}) {
    EXPECT_EQ(reply(json{{"what", what}, {"name", name}}.dump()), w.query(what, name)) << what;
  }
}

TEST_F(HubUserQueries, WhatCannotBeAnsweredSaysWhy) {
  const auto error = [&](const std::string& text) { return reply(text).value("error", ""); };
  EXPECT_EQ(reply(R"({"what": "job", "name": "ghost"})"),
            (json{{"error", "no job is called 'ghost'"}, {"kind", "not found"}}));
  EXPECT_THAT(error("workers"), HasSubstr("a query must be a JSON object"));
  EXPECT_THAT(error(""), HasSubstr("a query must be a JSON object"));
  EXPECT_THAT(error(std::string(4000, '[')), HasSubstr("a query must be a JSON object"));
  EXPECT_THAT(error("{}"), HasSubstr("ask for workers"));
  EXPECT_THAT(error(R"({"what": 1})"), HasSubstr("'what' must be a string"));
  EXPECT_THAT(error(R"({"waht": "jobs"})"), HasSubstr("'waht' is not a valid query key"));
  EXPECT_THAT(error(R"({"what": "jobs", "most": 0})"), HasSubstr("from 1 to 200"));
  EXPECT_THAT(error(R"({"what": "jobs", "most": -1})"), HasSubstr("from 1 to 200"));
  EXPECT_THAT(error(R"({"what": "jobs", "piece_bytes": 1})"), HasSubstr("from 256 to"));
  EXPECT_THAT(error(json{{"what", std::string(5000, 'x')}}.dump()), HasSubstr("4096 bytes"));
  EXPECT_THAT(error("{\"what\": \"job\", \"name\": \"\xff\"}"), HasSubstr("JSON object"));
}

TEST_F(HubUserQueries, AListHasTheJobsThatAreWanted) {
  w.infer("job2");
  w.settle();
  EXPECT_EQ(reply(R"({"what": "jobs"})")["jobs"].size(), 2U);
  const json newest = reply(R"({"what": "jobs", "most": 1})")["jobs"];
  ASSERT_EQ(newest.size(), 1U);
  EXPECT_EQ(newest[0]["job"], "job2");
  w.infer("job3");
  const auto in_state = [&](const std::string& state) {
    return reply(json{{"what", "jobs"}, {"state", state}}.dump())["jobs"];
  };
  EXPECT_EQ(in_state("done").size(), 2U);
  ASSERT_EQ(in_state("running").size(), 1U);
  EXPECT_EQ(in_state("running")[0]["job"], "job3");
  EXPECT_TRUE(in_state("failed").empty());
  EXPECT_TRUE(in_state("waiting").empty());
}

TEST_F(HubUserQueries, RepliesComeInPiecesThatSayHowManyAreLeft) {
  const auto pieces = replies(R"({"what": "workers", "piece_bytes": 256})");
  ASSERT_GT(pieces.size(), 1U);
  std::string whole;
  std::size_t left = pieces.size();
  for (const Publish& piece : pieces) {
    EXPECT_LE(piece.payload.size(), 256U);
    EXPECT_EQ(piece.correlation, "number 7");
    const std::vector<std::pair<std::string, std::string>> wanted = {
        {"left", std::to_string(--left)}};
    EXPECT_EQ(piece.properties, wanted);
    whole += piece.payload;
  }
  EXPECT_EQ(parse_json(whole), w.query("workers"));
}

TEST_F(HubUserQueries, NobodyWritesElsewhereInTheHubsName) {
  const std::string query = R"({"what": "workers"})";
  EXPECT_EQ(replies(query, "my/own").size(), 1U);
  const auto dropped = w.state().tally.dropped_frames;
  const std::vector<std::string> topics = {"",
                                           "hyps/w/w1/in",
                                           "hyps/m/m1/in",
                                           "hyps/v/v1/in",
                                           "hyps/c/c1/in",
                                           "hyps/c/c1/out",
                                           "hyps/net/input",
                                           "hyps/net/output",
                                           "hyps/net/events",
                                           "hyps/query",
                                           "hyps/status",
                                           "hyps/hub/hub/status",
                                           "$SYS/broker",
                                           "hyps/c/+/reply",
                                           std::string(600, 't')};
  for (const std::string& topic : topics) EXPECT_TRUE(replies(query, topic).empty()) << topic;
  w.step(UserQuery{Blob::copy_of(query), kReplyTopic, std::string(2000, 'c')});
  EXPECT_EQ(w.state().tally.dropped_frames, dropped + std::ssize(topics) + 1);
}

TEST_F(HubUserQueries, PartitionsSayOfHowManyJobsTheyAreBeingComputed) {
  const auto running = [&] {
    int count = 0;
    const json partitions = w.query("partitions")["partitions"];
    for (const json& partition : partitions) {
      count += partition["running"].get<int>();
    }
    return count;
  };
  EXPECT_EQ(running(), 0);
  w.infer("job2");
  EXPECT_EQ(running(), 1);
  w.settle();
  EXPECT_EQ(running(), 0);
}

TEST_F(HubUserQueries, TheLastHourIsCountedByTheMinuteAndOutlivesTheHub) {
  const auto minutes = [&] { return w.query("hour")["minutes"]; };
  ASSERT_EQ(minutes().size(), 1U);
  EXPECT_EQ(minutes()[0]["done"], 1);
  EXPECT_EQ(minutes()[0]["failed"], 0);
  EXPECT_EQ(minutes()[0]["mean_ms"], minutes()[0]["longest_ms"]);
  w.crash_hub();
  w.start_hub();
  EXPECT_EQ(minutes()[0]["done"], 1);
  for (int i = 0; i < 59; ++i) w.advance(60'000);
  EXPECT_EQ(minutes()[0]["minutes_ago"], 59);
  w.advance(60'000);
  EXPECT_TRUE(minutes().empty());
}

TEST_F(HubUserQueries, TheLastHourIncludesJobsThatAreNoLongerKept) {
  const auto done = [&] {
    int sum = 0;
    const nlohmann::json hour = w.query("hour");
    for (const auto& minute : hour["minutes"]) sum += minute.value("done", 0);
    return sum;
  };
  w.config.keep_finished_jobs = 3;
  for (int count = 2; count < 20; ++count) {
    if (count % 5 == 2) {
      w.crash_hub();
      w.start_hub();
      w.pass(2000);
      EXPECT_EQ(done(), count - 1);
    }
    w.infer("later" + std::to_string(count));
    w.settle();
    w.pass(10'000);
    ASSERT_EQ(done(), count);
  }
}

}  // namespace
}  // namespace hyps::hub
