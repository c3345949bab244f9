#include "services/broker/subscribers.hpp"

#include <gmock/gmock.h>

namespace hyps::broker {
namespace {

using bus::plugin::kMaxSessionsPerUser;
using bus::plugin::kUnknown;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kOutput = "hyps/net/output";

class Following : public testing::Test {
 protected:
  void SetUp() override {
    book.set_time(Milliseconds(0), 100);
    book.subscribe(client, kOutput, 1);
    book.resume({run, 0, {{"sub", 0}}});
  }
  // Whether the client gets this result.
  bool route(Position number, bool is_repeat = false, const char* topic = kOutput) {
    routings[number] = book.begin_result(topic, {run, number - 1, number, is_repeat}, 100);
    book.see(client);
    const bool is_given = topic == std::string_view(kOutput) && book.may_receive(client);
    if (has_neighbour) std::ignore = book.may_receive({"neighbour"});
    book.end_result();
    return is_given;
  }
  void route_without_session(Position number) {
    book.begin_result(kOutput, {run, number - 1, number}, 100);
    book.end_result();
  }
  void reconnect() {
    client.connection = &connections.at(++connection);
    book.see(client);
  }
  [[nodiscard]] Position wanted() const {
    const auto positions = book.report().wants_after;
    return positions.empty() ? kUnknown : *positions.begin();
  }
  void visit(const std::string& id, const char* user, const char* filter) {
    const Client visitor{id, user, &run};
    EXPECT_TRUE(book.subscribe(visitor, filter, 1));
    book.disconnect(visitor);
  }
  [[nodiscard]] Position acknowledged() const { return book.report().sessions.at(0).acknowledged; }

  std::array<char, 4> connections{};
  std::size_t connection = 0;
  Client client{"sub", "", connections.data()};
  std::int64_t run = 7;
  Subscribers book{{}, {.max_queued_bytes = 32 << 20}};
  std::map<Position, std::int64_t> routings;
  bool has_neighbour = false;
};

TEST_F(Following, AFreedResultConfirmsTheEarlierOnesToo) {
  for (Position number = 1; number <= 10; ++number) EXPECT_TRUE(route(number));
  EXPECT_EQ(acknowledged(), 0);
  book.confirm(routings[7]);
  EXPECT_EQ(acknowledged(), 7);
  book.confirm(routings[5]);
  EXPECT_EQ(acknowledged(), 7);
  book.confirm(routings[10]);
  EXPECT_EQ(acknowledged(), 10);
}

TEST_F(Following, ASlowClientsResultsWaitAtTheHub) {
  for (Position number = 1; number <= 1000; ++number) ASSERT_TRUE(route(number));
  EXPECT_FALSE(route(1001));
  book.confirm(routings[499]);
  EXPECT_EQ(wanted(), kUnknown);
  book.confirm(routings[500]);
  EXPECT_EQ(wanted(), 1000);
}

TEST_F(Following, ANeighbourThatNeverAcknowledgesHoldsUpNoConfirmation) {
  has_neighbour = true;
  EXPECT_TRUE(route(1));
  book.set_time(Milliseconds(1500), 100);
  EXPECT_FALSE(route(2));
  EXPECT_EQ(wanted(), 1);
  EXPECT_TRUE(route(2, /*is_repeat=*/true));
  EXPECT_TRUE(route(3));
  book.confirm(routings[2]);
  EXPECT_EQ(acknowledged(), 2);
}

TEST_F(Following, ATakeoverDoesNotEndTheSession) {
  book.disconnect({"sub", "", &connections[1], /*starts_clean=*/true});
  EXPECT_EQ(book.to_save().size(), 1U);
}

TEST_F(Following, AnAbsentClientGetsOneResultAndAsksForTheRestWhenItReturns) {
  book.disconnect(client);
  EXPECT_TRUE(route(1));
  EXPECT_FALSE(route(2));
  book.confirm(routings[1]);
  EXPECT_EQ(acknowledged(), 0);
  EXPECT_EQ(wanted(), kUnknown);
  reconnect();
  EXPECT_EQ(wanted(), 1);
  EXPECT_FALSE(route(3));
  EXPECT_FALSE(route(1, /*is_repeat=*/true));
  EXPECT_TRUE(route(2, /*is_repeat=*/true));
  EXPECT_TRUE(route(3, /*is_repeat=*/true));
  EXPECT_EQ(wanted(), kUnknown);
  EXPECT_TRUE(route(4));
}

TEST_F(Following, AGapIsNoticedButOtherTopicsLeaveNone) {
  route(1, /*is_repeat=*/false, "hyps/other/output");
  EXPECT_EQ(acknowledged(), 1);
  EXPECT_FALSE(route(3));
  EXPECT_EQ(wanted(), 1);
}

TEST_F(Following, OtherClientsGetNoRepeats) {
  for (const bool is_repeat : {false, true}) {
    book.begin_result(kOutput, {run, 0, 1, is_repeat}, 100);
    EXPECT_EQ(book.may_receive({"live", "", &run, true}), !is_repeat);
    EXPECT_EQ(book.may_receive({"sub", "another user", &run}), !is_repeat);
  }
}

TEST_F(Following, AnotherHubMayReuseTheNumbers) {
  route(1);
  route(2);
  run = 8;
  EXPECT_TRUE(route(2));
  EXPECT_EQ(acknowledged(), kUnknown);
  book.resume({run, 2, {{"sub", 0}}});
  EXPECT_EQ(wanted(), 0);
}

TEST_F(Following, WhatADroppedSessionHeldIsWantedAgain) {
  route(1);
  book.disconnect(client);
  book.confirm(routings[1]);
  route_without_session(2);
  EXPECT_EQ(wanted(), kUnknown);
  book.subscribe(client, kOutput, 1);
  EXPECT_EQ(wanted(), 0);
}

TEST_F(Following, OnlyAClientThatReturnsWithoutItsSessionGetsItsQueueAgain) {
  route(1);
  for (const bool has_session : {true, false}) {
    book.disconnect(client);
    client.has_subscriptions = has_session;
    book.subscribe(client, kOutput, 1);
    EXPECT_EQ(wanted(), has_session ? kUnknown : 0);
  }
}

TEST_F(Following, AResultThatACrowdedQueueDropsIsWantedAgain) {
  book.note_other_message(client, 30'000'000);
  EXPECT_FALSE(route(1));
  EXPECT_TRUE(route(1, /*is_repeat=*/true));
  book.confirm(routings[1]);
  EXPECT_EQ(acknowledged(), 0);
  book.set_time(Milliseconds(1000), 100);
  EXPECT_EQ(wanted(), 0);
  EXPECT_TRUE(route(1, /*is_repeat=*/true));
  book.set_time(Milliseconds(1001), 100);
  book.confirm(routings[1]);
  EXPECT_EQ(acknowledged(), 1);
  EXPECT_TRUE(route(2));
}

TEST_F(Following, PassingListenersDisplaceNoSession) {
  book.disconnect(client);
  for (int i = 0; i < 1100; ++i) {
    const std::string id = std::to_string(i);
    const Client listener{id, "", &run, true, true};
    book.subscribe(listener, kOutput, 1);
    book.disconnect(listener);
  }
  Subscribers restarted(book.to_save());
  restarted.set_time({}, 102);
  ASSERT_EQ(restarted.to_save().size(), 1U);
  EXPECT_EQ(restarted.to_save()[0].id, "sub");
}

TEST_F(Following, ACleanStartEndsTheSessionUnlessMqtt5KeepsIt) {
  client.starts_clean = true;
  reconnect();
  book.subscribe(client, kOutput, 1);
  EXPECT_THAT(book.report().ended, ElementsAre("sub"));
  EXPECT_THAT(book.to_save(), IsEmpty());
  client.is_mqtt5 = true;
  book.subscribe(client, "hyps/c/me/in", 1);
  EXPECT_THAT(book.to_save(), IsEmpty());
  book.subscribe(client, "hyps/+/output", 1);
  EXPECT_TRUE(book.report().sessions.at(0).is_new);
  route_without_session(1);
  EXPECT_THAT(book.to_save(), IsEmpty());
}

TEST_F(Following, ASessionPassesToTheUserWhoIsAdmittedWithItsId) {
  book.disconnect(client);
  EXPECT_TRUE(route(1));
  EXPECT_FALSE(route(2));
  client.user = "app";
  reconnect();
  EXPECT_EQ(book.user_of("sub"), "app");
  EXPECT_TRUE(route(2, true));
}

TEST_F(Following, AResultThatTheGateWithholdsIsSkipped) {
  book.begin_result(kOutput, {run, 0, 1}, 100);
  book.withhold(client);
  book.end_result();
  EXPECT_EQ(acknowledged(), 1);
  EXPECT_TRUE(route(2));
}

TEST_F(Following, ASessionEndsAfterAWeekAndARestoredOneThenGetsNothing) {
  book.set_time({}, 200);
  book.disconnect(client);
  book.set_time({}, 207);
  Subscribers restarted(book.to_save());
  restarted.set_time({}, 207);
  EXPECT_FALSE(restarted.is_abandoned({"sub"}));
  restarted.set_time({}, 208);
  EXPECT_THAT(restarted.to_save(), IsEmpty());
  EXPECT_TRUE(restarted.is_abandoned({"sub"}));
  EXPECT_FALSE(restarted.is_abandoned(client));
}

TEST_F(Following, OnlyAUsersOwnSessionsForResultsDisplaceEachOther) {
  book.disconnect(client);
  for (std::size_t i = 0; i <= kMaxSessionsPerUser; ++i) {
    visit("sensor " + std::to_string(i), "", "sensors/door");
    visit(std::to_string(2000 - i), "mallory", kOutput);
  }
  EXPECT_EQ(book.report().sessions.size(), 1 + kMaxSessionsPerUser);
  EXPECT_THAT(book.report().displaced, ElementsAre(bus::plugin::Session{"2000", "mallory"}.key()));
  EXPECT_TRUE(book.is_abandoned({"2000", "mallory", &run}));
}

TEST_F(Following, ASubscriptionWhoseResultsCannotBeKeptIsRefused) {
  EXPECT_FALSE(book.subscribe(client, "$share/pool/hyps/+/output", 1));
  EXPECT_TRUE(book.subscribe(client, "$share/pool/sensors/#", 1));
  EXPECT_TRUE(book.subscribe({"live", "", &run, true}, "$share/pool/hyps/+/output", 1));
  EXPECT_FALSE(book.subscribe(client, "hyps/" + std::string(9000, 'x') + "/output", 1));
  for (std::size_t i = 1; i < kMaxSessionsPerUser; ++i)
    ASSERT_TRUE(book.subscribe({std::to_string(i), "", &run}, kOutput, 1));
  EXPECT_FALSE(book.subscribe({"one too many", "", &run}, kOutput, 1));
}

TEST_F(Following, ASessionOnAResponseTopicIsFollowedOnceAnImageNamesIt) {
  visit("asker", "", "replies/#");
  EXPECT_EQ(book.report().sessions.size(), 1U);
  book.note_response_topic("replies/1");
  EXPECT_EQ(book.report().sessions.size(), 2U);
}

TEST_F(Following, AClientWithoutItsSessionKeepsOnlyTheFiltersThatItRenews) {
  book.subscribe(client, "hyps/other/output", 1);
  book.disconnect(client);
  book.subscribe(client, kOutput, 1);
  EXPECT_EQ(book.to_save().at(0).filters.size(), 2U);
  book.set_time(Milliseconds(1000), 100);
  EXPECT_EQ(book.to_save().at(0).filters.size(), 1U);
}

TEST(RestoredSessions, OnlyThoseWhoseOptionsHaveNoEffectGoBackIntoTheBroker) {
  bus::plugin::Session session{"a", "", {{"hyps/+/output", 1}, {"hyps/camera/door/events", 1}}};
  EXPECT_TRUE(is_restorable(session));
  session.may_be_transient = true;
  EXPECT_FALSE(is_restorable(session));
  for (const char* filter : {"#", "hyps/#", "hyps/net/#", "home/output", "hyps/status"})
    EXPECT_FALSE(is_restorable({"bridge", "", {{kOutput, 1}, {filter, 1}}})) << filter;
}

}  // namespace
}  // namespace hyps::broker
