#include "common/vision/types/groups.hpp"

#include <gmock/gmock.h>

#include "common/vision/tracking/rules.hpp"

namespace hyps::tracking {
namespace {

TEST(Groups, StandForTheirMembersUnlessALabelHasTheirName) {
  EXPECT_THAT(expand_groups({"vehicle", "person", "animal"}, {"Car", "person", "people", "bus"}),
              testing::ElementsAre("Car", "bus", "person", "animal"));
}

TEST(Groups, HaveAThresholdThatALabelOverrides) {
  Rules rules;
  rules.thresholds = {{"vehicle", 0.8}, {"bus", 0.4}};
  EXPECT_FALSE(reaches_threshold(rules, {.score = 0.5, .label = "car"}));
  EXPECT_TRUE(reaches_threshold(rules, {.score = 0.5, .label = "bus"}));
  EXPECT_TRUE(reaches_threshold(rules, {.score = 0.1, .label = "chair"}));
}

}  // namespace
}  // namespace hyps::tracking
