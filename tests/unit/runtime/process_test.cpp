#include "common/cluster/runtime/process.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace hyps::runtime {
namespace {

TEST(Signals, of_termination_ask_to_stop) {
  install_signal_handlers();
  EXPECT_FALSE(stop_requested().load());
  ASSERT_EQ(std::raise(SIGPIPE), 0);  // ignored
  ASSERT_EQ(std::raise(SIGTERM), 0);
  EXPECT_TRUE(stop_requested().load());
}

TEST(Time, of_the_steady_clock_never_goes_back) {
  const Now before = now();
  EXPECT_GE(now().steady, before.steady);
  EXPECT_GT(before.unix_ms, 1'700'000'000'000);
}

}  // namespace
}  // namespace hyps::runtime
