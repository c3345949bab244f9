#include "common/api/replies/story.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace hyps::reply {
namespace {

struct Step {
  std::string kind, partition{}, worker{}, detail{};
  Texts agree{}, differ{};
  std::string taken_from{};
};

// Each event comes 10 ms after the previous one.
std::string explained(const std::vector<Step>& steps) {
  JobDetails job;
  for (const Step& step : steps) {
    job.timeline.push_back({.event = enum_named<protocol::EventKind>(step.kind),
                            .partition = step.partition,
                            .worker = step.worker,
                            .detail = step.detail,
                            .ms = 10 * std::ssize(job.timeline),
                            .compute_ms = 7,
                            .agree = step.agree,
                            .differ = step.differ,
                            .taken_from = step.taken_from});
  }
  explain(job, job.timeline);
  std::string text;
  for (const Span& one : job.spans)
    text += fmt::format("{} {} {}-{} {}\n", one.partition, one.worker, one.from_ms, one.to_ms,
                        one.text);
  return text + job.story;
}

TEST(Story, AWorkerThatDiesWithTheHubLosesOnlyItsTask) {
  EXPECT_EQ(
      explained({{"started", "v01", "w1"},
                 {"stored", "v01", "w1"},
                 {"started", "v02", "w2"},
                 {"resumed"},
                 {"recovered", "v02", "w2", "it is gone"},
                 {"started", "v02", "w1"},
                 {"stored", "v02", "w1"}}),
      "v01 w1 0-10 checkpoint reused\nv02 w2 20-20 lost\n hub 20-30 down\nv02 w1 50-60 computed "
      "again\n"
      "The hub was down for up to 10 ms. v02 was interrupted on w2: it is gone. The job resumed "
      "from the checkpoint of v01, which saved 7 ms of computing. It ran v02 on w1 again.");
}

TEST(Story, ALateDissentIsNoSuccess) {
  EXPECT_EQ(explained({{"started", "v01", "w1"},
                       {"started", "v01", "w2"},
                       {"started", "v01", "w3"},
                       {"vote", "v01", "", "", {"w1", "w2"}},
                       {"stored", "v01", "w1"},
                       {"vote", "v01", "", "", {"w1", "w2"}, {"w3"}}}),
            "v01 w1 0-40 checkpointed\nv01 w2 10-30 agreed\nv01 w3 20-40 outvoted by w1 and w2\nw3 "
            "computed v01 wrongly, and was outvoted.");
}

TEST(Story, AStolenTaskAndASpeculativeCopyAreNoFailures) {
  EXPECT_EQ(explained({{"started", "v01", "w1"},
                       {"started", "v01", "w2", "", {}, {}, "w1"},
                       {"started", "v01", "w3"},
                       {"stored", "v01", "w3"}}),
            "v01 w2 10-30 no result used\nv01 w3 20-30 checkpointed\n");
}

}  // namespace
}  // namespace hyps::reply
