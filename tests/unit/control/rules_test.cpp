// Elections, membership, reports and the cipher.
#include <nlohmann/json.hpp>

#include "services/control/election.hpp"
#include "services/control/joining.hpp"
#include "services/control/report.hpp"
#include "tests/unit/control/support.hpp"

namespace hyps::control::test {
namespace {

using testing::HasSubstr;
using Leader = Election::Leader;
using Kind = MemberChange::Kind;

constexpr Milliseconds kEtcdTimeout{16'000};

Peer peer(const std::string& name, bool is_member = true) {
  return {
      name, "host-" + name, 2390, 1884, 8080, digest_of(name).low, is_member ? "id-" + name : ""};
}

Etcd::Member member(const std::string& name, bool is_learner = false, bool has_started = true) {
  return {"id-" + name, peer(name).peer_url(), has_started, is_learner};
}

Roster roster_of(std::vector<Peer> peers) { return {1, "a", std::move(peers)}; }

TEST(Election, ALeaderOutlastsABusyEtcdButNotALostElection) {
  Election election(Milliseconds(0), kEtcdTimeout);
  EXPECT_FALSE(election.step({Leader::unknown}, Milliseconds(0)).leads);
  EXPECT_TRUE(election.step({Leader::self}, Milliseconds(100)).leads);
  EXPECT_TRUE(election.step({Leader::unknown}, Milliseconds(4000)).leads);
  EXPECT_FALSE(election.step({Leader::none}, Milliseconds(4100)).leads);
  EXPECT_TRUE(election.step({Leader::none}, Milliseconds(5100)).lacks_quorum);
}

TEST(Election, OnlyANodeThatCanServeTakesOverFromAnUnhealthyLeader) {
  Election election(Milliseconds(0), kEtcdTimeout);
  EXPECT_FALSE(election.step({Leader::other, true, true}, Milliseconds(3000)).takes_over);
  EXPECT_FALSE(election.step({Leader::other, false, true}, Milliseconds(4900)).takes_over);
  EXPECT_FALSE(election.step({Leader::other, false, false}, Milliseconds(5000)).takes_over);
  EXPECT_TRUE(election.step({Leader::other, false, true}, Milliseconds(5100)).takes_over);
  EXPECT_FALSE(election.step({Leader::other, false, true}, Milliseconds(5200)).takes_over);
}

TEST(Election, ALeaderOutlastsSeveralSlowSyncsOfItsEtcd) {
  Election election(Milliseconds(0), kEtcdTimeout);
  EXPECT_TRUE(election.step({Leader::self}, Milliseconds(0)).leads);
  const auto during = election.step({Leader::unknown}, 4 * kEtcdTimeout - Milliseconds(1));
  EXPECT_TRUE(during.leads && !during.lacks_quorum);
  const auto after = election.step({Leader::unknown}, 4 * kEtcdTimeout);
  EXPECT_TRUE(!after.leads && after.lacks_quorum);
  EXPECT_TRUE(Election(Milliseconds(0), kEtcdTimeout).step({}, kEtcdTimeout).lacks_quorum);
}

TEST(Election, OnlyAFitterNodeTakesOverFromAnImpairedLeader) {
  const auto takes_over = [](const char* leader_lacks, const char* lacks) {
    const Election::Observation seen{.leader = Leader::other,
                                     .can_serve = true,
                                     .other_lacks = Shortages::parse(leader_lacks),
                                     .lacks = Shortages::parse(lacks)};
    EXPECT_EQ(seen.lacks.text(), lacks);
    return Election(Milliseconds(0), kEtcdTimeout).step(seen, Milliseconds(2000)).takes_over;
  };
  for (const char* shortage : {"space", "manager", "voter"}) {
    EXPECT_TRUE(takes_over(shortage, "")) << shortage;
    EXPECT_FALSE(takes_over(shortage, shortage)) << shortage;
    EXPECT_FALSE(takes_over(shortage, "space manager")) << shortage;
  }
  EXPECT_TRUE(takes_over("space", "voter"));
  EXPECT_FALSE(takes_over("voter", "space")) << "the two would take turns for ever";
}

TEST(Election, ANewLeaderGetsTheWholeTimeout) {
  Election election(Milliseconds(0), kEtcdTimeout);
  const auto takes_over = [&](const char* leader, int at) {
    return election.step({Leader::other, false, true, leader}, Milliseconds(at)).takes_over;
  };
  EXPECT_FALSE(takes_over("a", 0));
  EXPECT_FALSE(takes_over("b", 2100));
  EXPECT_FALSE(takes_over("b", 4000));
  EXPECT_TRUE(takes_over("b", 4100));
}

TEST(Roster, AJoinerReplacesOnlyItsPredecessorOrAFailedNode) {
  const Roster full = roster_of({peer("a"), peer("b"), peer("c")});
  EXPECT_EQ(*admit(full, peer("b"), {}), full);
  EXPECT_THAT(admit(full, peer("d"), {}).error().message, HasSubstr("already has three"));
  EXPECT_EQ(*admit(full, peer("d"), {"b"}), roster_of({peer("a"), peer("c"), peer("d", false)}));
  Peer wiped = peer("b", false);
  ++wiped.incarnation;
  EXPECT_EQ(*admit(full, wiped, {}), roster_of({peer("a"), peer("c"), wiped}));
  wiped.host = "elsewhere";
  EXPECT_THAT(admit(full, wiped, {}).error().message, HasSubstr("another name"));
  Peer impostor = peer("d");
  impostor.host = peer("a").host;
  EXPECT_FALSE(admit(full, impostor, {}));
  EXPECT_EQ(*decode_roster(encode(full)), full);
}

TEST(Roster, TheSecondNodeVotesOnlyWhenItHasCaughtUpAndAThirdWaits) {
  const auto next = [](std::vector<Peer> peers, const std::vector<Etcd::Member>& members,
                       const std::set<std::string>& caught_up = {"b"}) {
    return next_member_change(roster_of(std::move(peers)), members, caught_up).kind;
  };
  const std::vector learning{member("a"), member("b", true)};
  EXPECT_EQ(next({peer("a"), peer("b", false)}, {member("a")}), Kind::add_learner);
  EXPECT_EQ(next({peer("a"), peer("b", false)}, {member("a"), member("b", true, false)}),
            Kind::record_id);
  EXPECT_EQ(next({peer("a"), peer("b", false)}, learning), Kind::remove);
  EXPECT_EQ(next({peer("a"), peer("b")}, learning), Kind::none);
  EXPECT_EQ(next({peer("a"), peer("b"), peer("c", false)}, learning, {}), Kind::none);
  EXPECT_EQ(next({peer("a"), peer("b"), peer("c", false)}, learning), Kind::promote);
}

TEST(Report, OnlyThreeVotersWithAllCopiesSurviveAFailure) {
  const Roster full = roster_of({peer("a"), peer("b"), peer("c")});
  const ReplicatedStore::NodeState healthy{Milliseconds(0), true, "", true};
  const auto report = [&](const ReplicatedStore::NodeState& state, bool is_learner) {
    return report_as_leader(full, {{"a", healthy}, {"b", healthy}, {"c", state}},
                            {member("a"), member("b"), member("c", is_learner)});
  };
  EXPECT_TRUE(report(healthy, false).survives_failure);
  EXPECT_FALSE(report(healthy, true).survives_failure);
  EXPECT_EQ(report({Milliseconds(0), false, ""}, false).problem, "c is catching up");
  EXPECT_EQ(report({Milliseconds(0), true, "", false}, false).problem,
            "c has no connection to etcd's leader");
  EXPECT_EQ(report({Milliseconds(0), false, "refused"}, false).problem, "c is offline (refused)");
  EXPECT_EQ(report({Milliseconds(9000), true, "disk full"}, false).problem,
            "c is offline (disk full)");
  EXPECT_EQ(report_as_follower(full, "id-a", false).leader, "a");
  EXPECT_EQ(report_as_follower(full, "id-b", false).leader, "");
}

TEST(SecretBox, RejectsAnotherSecretAndAnyChange) {
  const seal::SecretBox cipher("secret");
  std::string message = cipher.encrypt("confidential");
  EXPECT_THAT(message, testing::Not(HasSubstr("confidential")));
  EXPECT_NE(message, cipher.encrypt("confidential"));
  EXPECT_EQ(*cipher.decrypt(message), "confidential");
  EXPECT_FALSE(seal::SecretBox("other").decrypt(message));
  for (std::size_t i = 0; i < message.size(); ++i) {
    EXPECT_FALSE(cipher.decrypt(message.substr(0, i)));
    message[i] ^= 1;
    EXPECT_FALSE(cipher.decrypt(message));
    message[i] ^= 1;
  }
}

TEST(Join, MalformedRequestsAreRefused) {
  const auto never = [](const Peer&) -> JoinReply {
    ADD_FAILURE();
    return std::nullopt;
  };
  Peer bad = peer("b");
  bad.host = "host,a=https://other";
  for (const std::string& text :
       {std::string("[]"), std::string("{"), nlohmann::json(bad).dump()}) {
    EXPECT_THAT(handle_join({}, seal::SecretBox("").encrypt(text), never),
                HasSubstr("the request to join"));
  }
  EXPECT_THAT(handle_join({}, "", never), HasSubstr("same store_key_file"));
}

}  // namespace
}  // namespace hyps::control::test
