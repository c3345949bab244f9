// Peers that speak another version of the protocol.
#include <gmock/gmock.h>

#include "common/cluster/protocol/version.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class RefusedPeers : public testing::Test {
 protected:
  RefusedPeers() {
    w_.add_worker("w1", true);
    w_.deploy();
  }
  void hear(const Peer& peer, int version) {
    w_.step(OtherProtocol{peer, version});
    w_.pass(600);
  }
  std::string problem() { return w_.query("status")["problem"]; }

  World w_;
  const Peer worker_{bus::Role::worker, "w1"};
};

TEST_F(RefusedPeers, JobsWaitUntilTheirWorkerIsUpgraded) {
  w_.kill_worker("w1");
  w_.infer("job");
  hear(worker_, 1);
  EXPECT_EQ(problem(), "the worker w1 speaks protocol 1, and the hub speaks " +
                           std::to_string(protocol::kProtocolVersion) + "; upgrade the worker w1");
  EXPECT_TRUE(w_.snapshot().workers.at(0).refused);
  EXPECT_THAT(w_.answers("job"), testing::IsEmpty());
  EXPECT_THAT(w_.checkpoints, testing::IsEmpty());

  w_.start_worker("w1");
  w_.settle();
  w_.pass(100);
  EXPECT_EQ(w_.answers("job").at(0)["top"], w_.expected_top("image"));
  EXPECT_EQ(problem(), "");
  EXPECT_FALSE(w_.snapshot().workers.at(0).refused);
}

TEST_F(RefusedPeers, ANewerOneAsksForAnUpgradeOfTheHub) {
  hear({bus::Role::manager, "m2"}, protocol::kProtocolVersion + 1);
  EXPECT_THAT(problem(), testing::AllOf(testing::StartsWith("the manager m2 speaks"),
                                        testing::EndsWith("upgrade the hub")));
}

TEST_F(RefusedPeers, OneThatHasGoneIsForgotten) {
  hear({bus::Role::worker, "w2"}, 1);
  w_.pass(50'000);
  EXPECT_THAT(problem(), testing::HasSubstr("w2"));
  w_.pass(11'000);
  EXPECT_EQ(problem(), "");
}

TEST_F(RefusedPeers, CommandsShareOneAdvice) {
  for (const char* id : {"cli-1", "cli-2"}) hear({bus::Role::client, id}, 1);
  EXPECT_EQ(problem(), "");
  const std::vector<std::string> advice = w_.query("status")["advice"];
  EXPECT_THAT(advice, testing::ElementsAre(
                          testing::HasSubstr("a command line or gateway speaks protocol 1")));
}

}  // namespace
}  // namespace hyps::hub
