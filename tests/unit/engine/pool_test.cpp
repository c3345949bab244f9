#include "common/model/engine/pool.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <stdexcept>
#include <string>
#include <thread>

#include "common/model/engine/engine.hpp"

namespace hyps::engine {
namespace {

TEST(Pool, EveryPieceRunsOnceOnALaneOfItsOwn) {
  Pool pool(4);
  EXPECT_EQ(pool.lanes(), 4);
  for (int round = 0; round < 2000; ++round) {
    const int pieces = round % 11;
    std::vector<std::atomic<int>> runs(static_cast<std::size_t>(pieces));
    std::vector<std::atomic<int>> inside(4);
    std::atomic<bool> shared{false};
    pool.run(pieces, [&](int piece, int lane) {
      if (inside[static_cast<std::size_t>(lane)].fetch_add(1) != 0) shared = true;
      runs[static_cast<std::size_t>(piece)].fetch_add(1);
      inside[static_cast<std::size_t>(lane)].fetch_sub(1);
    });
    EXPECT_FALSE(shared);
    for (const auto& run : runs) EXPECT_EQ(run.load(), 1);
  }
}

// Calls `on_lane` on the caller and on the helper. Each piece waits for the other to begin, so this
// hangs if the helper is not woken.
void run_on_both_lanes(Pool& pool, const std::function<void(int lane)>& on_lane) {
  std::atomic<int> begun{0};
  pool.run(2, [&](int, int lane) {
    on_lane(lane);
    begun.fetch_add(1);
    while (begun.load() < 2) std::this_thread::yield();
  });
}

pid_t helper_thread_of(Pool& pool) {
  pid_t helper = 0;
  run_on_both_lanes(pool, [&](int lane) {
    if (lane == 1) helper = ::gettid();
  });
  return helper;
}

bool falls_asleep(pid_t thread) {
  for (int tries = 0; tries < 30'000; ++tries) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    std::string status;
    std::getline(std::ifstream("/proc/self/task/" + std::to_string(thread) + "/stat"), status);
    if (status.find(") S ") != std::string::npos) return true;
  }
  return false;
}

TEST(Pool, HelpersThatFellAsleepAreWoken) {
  Pool pool(2);
  const pid_t helper = helper_thread_of(pool);
  for (int round = 0; round < 20; ++round) {
    ASSERT_TRUE(falls_asleep(helper));
    EXPECT_EQ(helper_thread_of(pool), helper);
  }
}

// There, the helper would have to wait until the caller has computed its own pieces.
TEST(Pool, AHelperIsNotWokenOnTheCallersProcessor) {
  if (usable_cpus() < 2) GTEST_SKIP() << "there is no other processor";
  constexpr int kRounds = 20;
  Pool pool(2);
  const pid_t helper = helper_thread_of(pool);
  cpu_set_t all;
  ASSERT_EQ(::sched_getaffinity(0, sizeof all, &all), 0);
  int rounds = 0;
  for (int tries = 0; tries < 1000 && rounds < kRounds; ++tries) {
    ASSERT_EQ(::sched_setaffinity(helper, sizeof all, &all), 0);
    ASSERT_TRUE(falls_asleep(helper));
    const int cpu_before = ::sched_getcpu();
    int cpu_in_piece = -1;
    run_on_both_lanes(pool, [&](int lane) {
      if (lane == 0) cpu_in_piece = ::sched_getcpu();
    });
    if (cpu_in_piece != cpu_before) continue;  // The kernel moved the caller, so try again.
    ++rounds;
    cpu_set_t allowed;
    ASSERT_EQ(::sched_getaffinity(helper, sizeof allowed, &allowed), 0);
    EXPECT_FALSE(CPU_ISSET(static_cast<std::size_t>(cpu_before), &allowed)) << "round " << rounds;
  }
  EXPECT_EQ(rounds, kRounds);
}

TEST(Pool, TwoCallersShareItWithoutWaitingForEachOther) {
  Pool pool(3);
  std::atomic<int> done{0};
  const auto caller = [&] {
    for (int round = 0; round < 500; ++round) pool.run(7, [&](int, int) { done.fetch_add(1); });
  };
  std::thread other(caller);
  caller();
  other.join();
  EXPECT_EQ(done.load(), 2 * 500 * 7);
}

TEST(Pool, ExceptionOfAPieceReachesTheCaller) {
  Pool pool(2);
  const auto fail = [](int piece, int) {
    if (piece == 3) throw std::runtime_error("piece 3");
  };
  EXPECT_THROW(pool.run(8, fail), std::runtime_error);
  int runs = 0;
  pool.run(1, [&](int, int) { ++runs; });
  EXPECT_EQ(runs, 1);
}

}  // namespace
}  // namespace hyps::engine
