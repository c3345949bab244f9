#include "services/broker/subscribers.hpp"

#include <gmock/gmock.h>

namespace hyps::broker {
namespace {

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
    book.begin_result(topic, {run, number - 1, number, is_repeat});
    book.see(client);
    const bool is_given = topic == std::string_view(kOutput) && book.may_receive(client);
    book.end_result();
    return is_given;
  }
  void route_without_session(Position number) {
    book.begin_result(kOutput, {run, number - 1, number});
    book.end_result();
  }
  void reconnect() {
    client.connection = &connections.at(++connection);
    book.see(client);
  }
  [[nodiscard]] Position acknowledged() const { return book.report().sessions.at(0).acknowledged; }

  std::array<char, 4> connections{};
  std::size_t connection = 0;
  Client client{"sub", "", connections.data()};
  std::int64_t run = 7;
  Subscribers book{{}};
};

TEST_F(Following, OnlyWhatTheBrokerCannotHoldCountsAsAcknowledged) {
  for (Position number = 1; number <= 10; ++number) EXPECT_TRUE(route(number));
  EXPECT_EQ(acknowledged(), 0);
  book.confirm(3);
  EXPECT_EQ(acknowledged(), 7);
  book.confirm(5);
  EXPECT_EQ(acknowledged(), 7);
  book.confirm(0);
  EXPECT_EQ(acknowledged(), 10);
}

TEST_F(Following, AnAbsentClientGetsOneResultAndAsksForTheRestWhenItReturns) {
  book.disconnect(client);
  EXPECT_TRUE(route(1));
  EXPECT_FALSE(route(2));
  book.confirm(0);
  EXPECT_EQ(acknowledged(), 0);
  EXPECT_EQ(book.report().wants_after, kUnknown);
  reconnect();
  EXPECT_EQ(book.report().wants_after, 1);
  EXPECT_FALSE(route(3));
  EXPECT_FALSE(route(1, /*is_repeat=*/true));
  EXPECT_TRUE(route(2, /*is_repeat=*/true));
  EXPECT_TRUE(route(3, /*is_repeat=*/true));
  EXPECT_EQ(book.report().wants_after, kUnknown);
  EXPECT_TRUE(route(4));
}

TEST_F(Following, AGapIsNoticedButOtherTopicsLeaveNone) {
  route(1, /*is_repeat=*/false, "hyps/other/output");
  EXPECT_EQ(acknowledged(), 1);
  EXPECT_FALSE(route(3));
  EXPECT_EQ(book.report().wants_after, 1);
}

TEST_F(Following, OtherClientsGetNoRepeats) {
  for (const bool is_repeat : {false, true}) {
    book.begin_result(kOutput, {run, 0, 1, is_repeat});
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
  EXPECT_EQ(book.report().wants_after, 0);
}

TEST_F(Following, WhatADroppedSessionHeldIsWantedAgain) {
  route(1);
  book.disconnect(client);
  book.confirm(0);
  route_without_session(2);
  EXPECT_EQ(book.report().wants_after, kUnknown);
  book.subscribe(client, kOutput, 1);
  EXPECT_EQ(book.report().wants_after, 0);
}

TEST_F(Following, OnlyAClientThatReturnsWithoutItsSessionGetsItsQueueAgain) {
  route(1);
  for (const bool has_session : {true, false}) {
    book.disconnect(client);
    client.has_subscriptions = has_session;
    book.subscribe(client, kOutput, 1);
    EXPECT_EQ(book.report().wants_after, has_session ? kUnknown : 0);
  }
}

TEST_F(Following, ResultsWaitUntilAQueueOfOtherMessagesHasDrained) {
  book.disconnect(client);
  book.note_other_message(client, 30'000'000);
  EXPECT_FALSE(route(1));
  reconnect();
  EXPECT_EQ(book.report().wants_after, kUnknown);
  book.set_time(Milliseconds(31'000), 100);
  EXPECT_EQ(book.report().wants_after, 0);
}

TEST_F(Following, PassingListenersDisplaceNoSession) {
  book.disconnect(client);
  for (int i = 0; i < 150; ++i) {
    const std::string id = std::to_string(i);
    const Client listener{id, "", &run, true, true};
    book.subscribe(listener, kOutput, 1);
    book.disconnect(listener);
  }
  book.set_time({}, 102);
  ASSERT_EQ(book.to_save().size(), 1U);
  EXPECT_EQ(book.to_save()[0].id, "sub");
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

TEST_F(Following, AWildcardThatTheAccessListMayFilterIsConfirmedLate) {
  client.user = "alice";
  book.subscribe(client, "hyps/+/output", 1);
  book.resume({run, 0, {{"sub", 0}}});
  route(1);
  book.confirm(0);
  EXPECT_EQ(acknowledged(), 0);
  book.set_time(Milliseconds(120'000), 100);
  book.confirm(0);
  EXPECT_EQ(acknowledged(), 1);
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
  book.begin_result(kOutput, {run, 0, 1});
  book.withhold(client);
  book.end_result();
  EXPECT_EQ(acknowledged(), 1);
  EXPECT_TRUE(route(2));
}

TEST_F(Following, SessionsAreBoundedInAgeAndNumber) {
  book.set_time({}, 200);
  book.disconnect(client);
  book.set_time({}, 207);
  EXPECT_EQ(book.to_save().size(), 1U);
  book.set_time({}, 208);
  EXPECT_THAT(book.to_save(), IsEmpty());
  for (int i = 0; i < 150; ++i) book.subscribe({std::to_string(i), "", &run}, kOutput, 1);
  EXPECT_EQ(book.to_save().size(), bus::plugin::kMaxSessions);
  book.subscribe({"0", "", &run}, std::string(9000, 'x'), 1);
  EXPECT_EQ(book.to_save().size(), bus::plugin::kMaxSessions - 1);
}

}  // namespace
}  // namespace hyps::broker
