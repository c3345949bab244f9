// How fast the worker says it is, and when it says so again.
#include "services/worker/pace.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <vector>

#include "tests/unit/worker/world.hpp"

namespace hyps::worker {
namespace {

protocol::Pace of(double gflops) { return {gflops, 1, "here", 4}; }

TEST(Pace, IsMeasured) {
  const protocol::Pace pace = measure_pace(1, engine::Kernels::automatic);
  EXPECT_GT(pace.gflops, 0);
  EXPECT_GT(pace.cores, 0);
  EXPECT_FALSE(pace.machine.empty());
}

// One slow measurement is a neighbour's doing; two are the machine's.
TEST(Pace, IsToldAgainWhenItHasChangedForGood) {
  std::vector<double> measured{10, 9, 4, 10, 5, 4.9, 5, 11};
  std::vector<double> told;
  std::promise<void> all;
  std::size_t next = 0;
  const auto watch = std::make_unique<PaceWatch>(
      of(10), Milliseconds(1), [&] { return of(measured[std::min(next++, measured.size() - 1)]); },
      [&](const protocol::Pace& pace) {
        told.push_back(pace.gflops);
        if (pace.gflops == 11) all.set_value();
      });
  all.get_future().wait();
  EXPECT_THAT(told, ::testing::ElementsAre(5, 11));
}

TEST(Pace, GoesToTheHubAtOnceAndWithEachHello) {
  CoreConfig config;
  config.pace = of(10);
  Core core(config);
  using protocol::Pace;
  EXPECT_EQ(testing::published<protocol::Hello>(core.step(Connected{}, {})).at(0).pace, of(10));
  EXPECT_THAT(testing::published<Pace>(core.step(Measured{of(5)}, {})),
              ::testing::ElementsAre(of(5)));
  EXPECT_EQ(testing::published<protocol::Hello>(core.step(HubOnline{}, {})).at(0).pace, of(5));
}

TEST(Sources, AreToldWithEachHello) {
  CoreConfig config;
  config.sources = {"door"};
  const auto hellos = testing::published<protocol::Hello>(Core(config).step(Connected{}, {}));
  EXPECT_EQ(hellos.at(0).sources, config.sources);
}

}  // namespace
}  // namespace hyps::worker
