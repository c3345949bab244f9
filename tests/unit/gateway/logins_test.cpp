#include "common/api/admin/logins.hpp"

#include <gtest/gtest.h>

#include "services/gateway/http/throttle.hpp"

namespace hyps::gateway {
namespace {

TEST(Logins, StoreASaltedHash) {
  const std::string password = new_password();
  EXPECT_EQ(password.size(), 19U);
  const Login login = make_login("guest", password, "ours").value();
  EXPECT_TRUE(has_password(login, password));
  EXPECT_FALSE(has_password(login, password + " "));
  EXPECT_FALSE(has_password(Login(), ""));
  EXPECT_NE(make_login("guest", password, "ours")->hash, login.hash);
}

TEST(Logins, ThatWereStoredBeforeTheClusterWasSecuredNeverWork) {
  Logins logins{{{"alice", {"operator", "a", "", "ours"}}, {"eve", {"operator", "e", "", ""}}}, {}};
  logins.keep_only("ours");
  EXPECT_NE(logins.login_of({"alice", "a"}), nullptr);
  EXPECT_EQ(logins.login_of({"alice", "earlier"}), nullptr);
  EXPECT_EQ(logins.login_of({"eve", "e"}), nullptr);
}

TEST(Logins, KeepTheSessionsOfEarlierReleases) {
  const auto session =
      parse_json(R"({"login": "alice", "salt": "a", "started_unix_ms": 7})").get<Session>();
  EXPECT_EQ(session.started_unix_ms, 7);
  EXPECT_FALSE(session.is_unused_link());
}

int attempts_allowed(Throttle& throttle, int addresses, Milliseconds from, Milliseconds until) {
  int allowed = 0;
  for (Milliseconds now = from; now <= until; now += Milliseconds(100)) {
    for (int i = 0; i < addresses; ++i) {
      allowed += throttle.attempt(std::to_string(i), now) == Milliseconds(0) ? 1 : 0;
    }
  }
  return allowed;
}

TEST(Throttle, GivesAnAddressABurstAndThenOneAttemptPerPause) {
  Throttle throttle(5, Milliseconds(10'000));
  EXPECT_EQ(attempts_allowed(throttle, 1, Milliseconds(0), Milliseconds(100'000)), 15);
  EXPECT_EQ(throttle.attempt("0", Milliseconds(103'000)), Milliseconds(7000));
  EXPECT_EQ(throttle.attempt("another", Milliseconds(103'000)), Milliseconds(0));
}

TEST(Throttle, BoundsManyAddressesTogether) {
  Throttle throttle(5, Milliseconds(10'000));
  EXPECT_EQ(attempts_allowed(throttle, 250, Milliseconds(0), Milliseconds(100'000)), 60);
}

TEST(Throttle, LetsNoStrangerDelayAnAddressThatHasSucceeded) {
  Throttle throttle(5, Milliseconds(10'000));
  ASSERT_EQ(throttle.attempt("operator", Milliseconds(0)), Milliseconds(0));
  throttle.forgive("operator");
  attempts_allowed(throttle, 250, Milliseconds(0), Milliseconds(1000));
  EXPECT_GT(throttle.attempt("another", Milliseconds(1000)), Milliseconds(0));
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(throttle.attempt("operator", Milliseconds(1000)), Milliseconds(0));
  }
  EXPECT_GT(throttle.attempt("operator", Milliseconds(1000)), Milliseconds(0));
}

TEST(Throttle, DoesNotCountSuccesses) {
  Throttle throttle(5, Milliseconds(10'000));
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(throttle.attempt("0", Milliseconds(1)), Milliseconds(0));
    throttle.forgive("0");
  }
}

}  // namespace
}  // namespace hyps::gateway
