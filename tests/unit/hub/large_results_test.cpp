// Large results neither fill the hub's memory nor go unanswered.
#include <gmock/gmock.h>

#include "common/base/json.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "services/hub/driver/outgoing.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;

class LargeResults : public testing::Test {
 protected:
  static constexpr std::int64_t kVolatileBytes = 1'000'000;

  LargeResults() : w_(limited()) {
    w_.add_worker("w1", true);
    w_.deploy();
  }
  static Config limited() {
    Config config = counted_config();
    config.max_volatile_bytes = kVolatileBytes;
    return config;
  }
  // Runs a job whose result has somewhat more than this many bytes.
  void run(const std::string& job, std::size_t bytes, const std::string& durability = "full") {
    w_.workers.at("w1").lie = [bytes](const Blob& output) {
      json result = parse_json_or_discard(output.text());
      if (!result.is_object()) return output;
      result["embedding"] = std::string(bytes, 'x');
      return Blob::of(result.dump());
    };
    UserInput input{kNet, Blob::copy_of("image"), job, {}, {}};
    input.durability = durability;
    w_.step(input);
    w_.settle();
    w_.run_dry();
    w_.advance(100);  // The hub notes that the broker has the result.
    results_.push_back(w_.answers(job).at(0));
    w_.published.clear();
  }
  [[nodiscard]] std::size_t held_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [id, job] : w_.state().finished) bytes += job.answer.capacity();
    return bytes;
  }
  json ask(const UserQuery& query) {
    w_.published.clear();
    w_.step(query);
    return parse_json(w_.published.at(0).payload);
  }

  World w_;
  std::vector<json> results_;
};

TEST_F(LargeResults, AreFetchedInPagesOfAMegabyteOrAlone) {
  for (const std::size_t bytes : {400'000U, 400'000U, 400'000U, 1'500'000U, 10U, 10U}) {
    run("job" + std::to_string(results_.size()), bytes);
  }
  std::vector<json> fetched;
  std::vector<std::size_t> counts;
  json page{{"sequence", 0}, {"more", true}};
  while (page.at("more") == true && counts.size() < results_.size()) {
    page = ask({{}, "my/history", "", bus::HistoryRequest{kNet, page["sequence"].dump()}});
    counts.push_back(page.at("results").size());
    fetched.insert(fetched.end(), page["results"].begin(), page["results"].end());
  }
  EXPECT_THAT(counts, ElementsAre(2, 1, 1, 2));
  EXPECT_TRUE(fetched == results_);
}

TEST_F(LargeResults, LeaveTheMemoryIfTheyAreOnDisk) {
  run("job", 100'000);
  EXPECT_LT(held_bytes(), 1000U);
  w_.crash_hub(w_.disk.unsynced());
  w_.start_hub();
  EXPECT_LT(held_bytes(), 1000U);
  EXPECT_TRUE(w_.query("job", "job")["answer"] == results_[0]);
}

TEST_F(LargeResults, WithoutDurabilityTakeAtMostHalfOfTheirMemory) {
  run("durable", 100'000);
  for (int i = 0; i < 10; ++i) {
    run("job" + std::to_string(i), 100'000, "none");
    EXPECT_LE(held_bytes(), kVolatileBytes / 2);
  }
  EXPECT_EQ(w_.query("job", "job5"), "no job is called 'job5'");
  EXPECT_EQ(w_.query("job", "job6")["input_kept"], true);
  run("huge", kVolatileBytes, "none");
  EXPECT_EQ(w_.state().finished.size(), 2U);
  EXPECT_TRUE(w_.query("job", "huge")["answer"] == results_.back()) << "the latest always stays";
  EXPECT_EQ(w_.query("job", "durable")["state"], "done");
}

TEST_F(LargeResults, AreNotSplitIntoMorePiecesThanAQueueHolds) {
  run("job", 2'200'000);
  const json reply =
      ask({Blob::copy_of(R"({"what": "job", "name": "job", "piece_bytes": 256})"), "my/reply", ""});
  EXPECT_THAT(reply.value("error", ""), HasSubstr("raise piece_bytes"));
}

// A bus that refuses messages above a size.
class NarrowBus : public testing::Test, bus::Outlet {
 protected:
  Status publish(bus::Message message) override {
    if (message.payload.size() > max_bytes_) return Error{refusal_, "it does not fit"};
    if (message.settled) message.settled();
    sent_.push_back(std::move(message));
    return {};
  }
  Status send(std::string /*topic*/, bus::Source /*source*/) override { return {}; }
  void wake() override {}

  void reply(std::size_t bytes, std::vector<std::pair<std::string, std::string>> properties = {}) {
    outgoing_.add({.topic = "my/reply",
                   .payload = std::string(bytes, ' '),
                   .correlation = "7",
                   .properties = std::move(properties),
                   .is_reply = true});
  }
  void result(const std::string& job, std::size_t bytes) {
    const json text{
        {"job", job}, {"sequence", 5}, {"state", "done"}, {"text", std::string(bytes, 'x')}};
    outgoing_.add({.topic = "output", .payload = text.dump(), .answer_of = JobId(job)});
  }
  void end_round() {
    outgoing_.leave(Milliseconds(0), [this](const JobId& job) { unsent_.push_back(job.text); });
  }

  std::size_t max_bytes_ = 1000;
  ErrorKind refusal_ = ErrorKind::invalid;
  std::vector<bus::Message> sent_;
  std::vector<std::string> settled_;
  std::vector<std::string> unsent_;
  Outgoing outgoing_{*this, [this](const JobId& job) { settled_.push_back(job.text); }};
};

TEST_F(NarrowBus, TurnsAReplyIntoAnError) {
  for (const ErrorKind kind : {ErrorKind::invalid, ErrorKind::overloaded}) {
    refusal_ = kind;
    sent_.clear();
    reply(2000, {{"left", "1"}});
    reply(10, {{"left", "0"}});
    end_round();
    ASSERT_EQ(sent_.size(), 1U);
    EXPECT_EQ(sent_[0].correlation, "7");
    const json error = parse_json(sent_[0].payload.text());
    EXPECT_EQ(error["kind"], to_string(kind));
    EXPECT_THAT(error.value("error", ""), HasSubstr("the reply cannot be sent: it does not fit"));
  }
}

TEST_F(NarrowBus, TurnsAReplyToTheCommandLineIntoARefusal) {
  for (const std::size_t bytes : {std::size_t{2000}, protocol::kMaxFrameBytes}) {
    sent_.clear();
    outgoing_.add_reply({bus::Role::client, "me"}, {7, std::string(bytes, ' ')});
    end_round();
    const protocol::Message message = protocol::decode(sent_.at(0).payload).value();
    EXPECT_EQ(std::get<protocol::Refused>(message).request, 7U);
  }
}

TEST_F(NarrowBus, TurnsAResultIntoAFailure) {
  result("large", 2000);
  end_round();
  const json failure = parse_json(sent_.at(0).payload.text());
  EXPECT_EQ(failure["job"], "large");
  EXPECT_EQ(failure["sequence"], 5);
  EXPECT_EQ(failure["state"], "failed");
  EXPECT_THAT(failure.value("error", ""), HasSubstr("max_packet_size"));
  EXPECT_THAT(settled_, ElementsAre("large"));
}

TEST_F(NarrowBus, LetsNoResultOvertakeOneThatMustWait) {
  refusal_ = ErrorKind::overloaded;
  result("older", 2000);
  result("newer", 10);
  end_round();
  EXPECT_TRUE(sent_.empty());
  EXPECT_THAT(unsent_, ElementsAre("older", "newer"));
}

TEST_F(NarrowBus, GetsRepliesBeforeTheyPileUpInARound) {
  max_bytes_ = 9'000'000;
  for (int i = 0; i < 3; ++i) reply(max_bytes_);
  EXPECT_EQ(sent_.size(), 2U);
  end_round();
  EXPECT_EQ(sent_.size(), 3U);
}

TEST_F(LargeResults, DoNotPileUpBehindASlowSync) {
  constexpr std::size_t kJobs = 30;
  run("first", 500'000);
  w_.disk_syncs = false;
  for (std::size_t i = 0; i < kJobs; ++i) w_.infer(std::to_string(i));
  w_.run_dry();
  EXPECT_GT(w_.state().jobs.active().size(), 4U);
  EXPECT_LT(w_.state().jobs.active().size(), kJobs / 2);
  w_.disk_syncs = true;
  w_.step(Synced{});
  w_.settle();
  for (std::size_t i = 0; i < kJobs; ++i) EXPECT_EQ(w_.answers(std::to_string(i)).size(), 1U);
}

}  // namespace
}  // namespace hyps::hub
