#include "common/cluster/transport/broker_choice.hpp"

#include <gmock/gmock.h>

namespace hyps::bus {
namespace {

using testing::ElementsAre;

Address broker_of(const std::string& node, int port = 1884) { return {node, port}; }

Announcement announced(const std::string& node, const std::string& leader, std::int64_t term) {
  Announcement announcement{"cluster", term, node, leader, {}, false, {}};
  for (const char* name : {"a", "b", "c"}) announcement.nodes.push_back({name, broker_of(name)});
  return announcement;
}

TEST(BrokerChoice, ASingleHubNeedsNoOtherConnection) {
  BrokerChoice choice({broker_of("a")}, announced("a", "a", 5));
  EXPECT_THAT(choice.other_brokers(), ElementsAre(broker_of("b"), broker_of("c")));
  choice.receive(broker_of("a"), {});
  EXPECT_TRUE(choice.other_brokers().empty());
  EXPECT_EQ(choice.refusal(), "");
}

TEST(BrokerChoice, FollowsTheHighestTermOfItsOwnCluster) {
  BrokerChoice choice({broker_of("alias")});
  choice.receive(broker_of("alias"), announced("a", "b", 2));
  EXPECT_EQ(choice.refusal(), "the control node a does not lead; connect to b at b:1884");
  EXPECT_THAT(choice.other_brokers(), ElementsAre(broker_of("b"), broker_of("c")));
  choice.receive(broker_of("b"), announced("b", "b", 2));
  choice.receive(broker_of("c"), announced("c", "c", 1));
  Announcement foreign = announced("c", "c", 9);
  foreign.cluster = "other";
  choice.receive(broker_of("c"), foreign);
  EXPECT_EQ(choice.broker(), broker_of("b"));
  EXPECT_EQ(choice.refusal(), "");
  choice.receive(broker_of("c"), announced("c", "c", 3));
  EXPECT_EQ(choice.broker(), broker_of("c"));
}

TEST(BrokerChoice, KeepsItsOwnPortAndPrefersGivenAddresses) {
  EXPECT_THAT(BrokerChoice({broker_of("a", 8883)}, announced("a", "a", 1)).other_brokers(),
              ElementsAre(broker_of("b", 8883), broker_of("c", 8883)));
  EXPECT_THAT(
      BrokerChoice({broker_of("x"), broker_of("y")}, announced("a", "a", 1)).other_brokers(),
      ElementsAre(broker_of("y")));
}

TEST(BrokerChoice, LearnsWhyThereIsNoLeader) {
  BrokerChoice choice({broker_of("a"), broker_of("b")});
  Announcement alone = announced("b", "", 1);
  alone.problem = "is alone";
  choice.receive(broker_of("b"), alone);
  EXPECT_EQ(choice.broker(), broker_of("a"));
  choice.note_unreachable();
  EXPECT_EQ(choice.refusal(), "the control node b is alone");
}

TEST(BrokerChoice, ExpectsALeaderWhileAnyNodeThatAnswersCouldElectOne) {
  BrokerChoice choice({broker_of("a")}, announced("a", "a", 1));
  EXPECT_FALSE(choice.expects_leader());
  choice.receive(broker_of("b"), announced("b", "a", 1));
  EXPECT_TRUE(choice.expects_leader());
  Announcement leaderless = announced("b", "", 1);
  choice.receive(broker_of("b"), leaderless);
  EXPECT_TRUE(choice.expects_leader());
  leaderless.problem = "is alone";
  choice.receive(broker_of("b"), leaderless);
  EXPECT_FALSE(choice.expects_leader());
  choice.receive(broker_of("a"), {});
  EXPECT_FALSE(choice.expects_leader());
}

TEST(BrokerChoice, MovesToASingleHubOnlyFromARetiredNode) {
  BrokerChoice choice({broker_of("a")});
  Announcement leaderless = announced("a", "", 1);
  choice.receive(broker_of("a"), leaderless);
  choice.receive(broker_of("b"), {});
  EXPECT_EQ(choice.broker(), broker_of("a"));
  leaderless.is_retired = true;
  choice.receive(broker_of("a"), leaderless);
  EXPECT_EQ(choice.broker(), broker_of("b"));
  EXPECT_TRUE(choice.other_brokers().empty());
}

TEST(Announcement, SurvivesEncodingAndRejectsNonsense) {
  Announcement announcement = announced("a", "b", 2);
  EXPECT_EQ(decode_announcement(encode(announcement)), announcement);
  announcement.nodes[0].broker.port = 0;
  for (const std::string& text : {encode(announcement), std::string("[]"), std::string()}) {
    EXPECT_EQ(decode_announcement(text), std::nullopt) << text;
  }
  EXPECT_THAT(*parse_addresses("a,b:2", 1), ElementsAre(broker_of("a", 1), broker_of("b", 2)));
  for (const char* text : {":1", "a:", "a:65536", "a:1x"}) EXPECT_FALSE(parse_addresses(text, 1));
}

}  // namespace
}  // namespace hyps::bus
