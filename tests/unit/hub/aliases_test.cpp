#include "services/hub/driver/aliases.hpp"

#include <gmock/gmock.h>

#include "common/cluster/security/pseudonym.hpp"

namespace hyps::hub {
namespace {

using testing::HasSubstr;
using testing::Not;

const protocol::TaskKey kTask{JobId("front-door-7"), PlanId("faces@0badcafe"),
                              PartitionName("v02")};

TEST(HubAliases, TellNeitherModelsNorJobsAndAreUnderstoodWhenTheyComeBack) {
  Aliases aliases("key");
  protocol::Message run = protocol::TaskAssignment{{{kTask, 3}}};
  aliases.hide(run);
  const auto told = std::get<protocol::TaskAssignment>(run).steps.at(0).task;
  EXPECT_THAT(told.job.text + told.plan.text, Not(HasSubstr("faces")));
  EXPECT_THAT(told.job.text + told.plan.text, Not(HasSubstr("door")));
  EXPECT_EQ(told.partition, kTask.partition);

  protocol::Message failed = protocol::TaskFailure{told, 3, protocol::FailureCode::task_failed,
                                                   told.plan.text + "/v02: no memory"};
  aliases.reveal(failed);
  EXPECT_EQ(std::get<protocol::TaskFailure>(failed).task, kTask);
  EXPECT_EQ(std::get<protocol::TaskFailure>(failed).message, "faces@0badcafe/v02: no memory");

  protocol::Heartbeat beat;
  beat.tasks = {told};
  beat.loaded = {PartitionName(told.plan.text + "/v02")};
  aliases.reveal(beat);
  EXPECT_EQ(beat.tasks.front(), kTask);
  EXPECT_EQ(beat.loaded.front().text, "faces@0badcafe/v02");
}

TEST(HubAliases, HideANetworkInTheSameWayWhereverItIsNamed) {
  const Digest network = digest_of("weights");
  const auto hidden = [&] {
    protocol::Assign assign{1, {}, 0, {network}};
    assign.partitions.emplace_back().network = network;
    protocol::Message message = assign;
    Aliases("key").hide(message);
    return std::get<protocol::Assign>(message);
  };
  EXPECT_NE(hidden().networks.at(0), network);
  EXPECT_EQ(hidden().networks.at(0), hidden().partitions.at(0).network);
}

TEST(HubAliases, AreTheSameWhenTheHubHasStartedAnew) {
  Aliases before("key");
  protocol::TaskKey told = before.hidden(kTask);
  Aliases after("key");
  after.expect(kTask.job.text);
  after.expect(kTask.plan.text);
  EXPECT_EQ(after.hidden(kTask), told);
  Aliases forgetful("key");
  EXPECT_EQ(forgetful.hidden(told), told) << "what it is told to forget it has to know";
  after.reveal(told);
  EXPECT_EQ(told, kTask);
  EXPECT_NE(Aliases("another key").hidden(kTask), before.hidden(kTask));
}

TEST(HubAliases, ForgetOldJobsButNoneThatIsSpokenOf) {
  Aliases aliases("key");
  const protocol::TaskKey told = aliases.hidden(kTask);
  for (int i = 0; i < 350'000; ++i) {
    aliases.expect(std::to_string(i));
    if (i % 50'000 != 0) continue;
    protocol::TaskKey back = told;
    aliases.reveal(back);
    ASSERT_EQ(back, kTask) << i;
  }
}

}  // namespace
}  // namespace hyps::hub
