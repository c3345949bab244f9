// Earlier releases express a TaskAssignment as GoOn and Run.
#include <gmock/gmock.h>

#include "common/cluster/protocol/compat.hpp"

namespace hyps::protocol {
namespace {

TaskKey key(const char* partition) { return {JobId("j"), PlanId("p"), PartitionName(partition)}; }

TaskAssignment three_steps() {
  return {{{key("a"), 1, {{"x", 16, {5, 6}}, {"w", 4, {}}}, false, {"x"}, {"band"}},
           {key("b"), 2, {}, true, {"t"}},
           {key("c"), 3, {}, true, {"u"}}}};
}

TEST(TaskAssignment, SurvivesTheMessagesOfAnEarlierRelease) {
  const TaskAssignment assignment = three_steps();
  const std::vector<Message> messages = downgraded(assignment);
  ASSERT_EQ(messages.size(), 3U);
  EXPECT_EQ(upgraded(std::get<GoOn>(messages[0])).steps, std::vector{assignment.steps[1]});
  EXPECT_EQ(upgraded(std::get<GoOn>(messages[1])).steps, std::vector{assignment.steps[2]});
  const auto& run = std::get<protocol::Run>(messages[2]);
  EXPECT_THAT(run.shared, testing::ElementsAre("x", "band"));
  EXPECT_EQ(upgraded(run).steps, std::vector{assignment.steps[0]});
}

TEST(TaskAssignment, EndsForAnEarlierWorkerWhereAChainedStepKeepsAnOutput) {
  TaskAssignment assignment = three_steps();
  assignment.steps[1].kept = {"u"};
  const std::vector<Message> messages = downgraded(assignment);
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<protocol::Run>(messages[0]));
}

}  // namespace
}  // namespace hyps::protocol
