#include "services/cli/output/predicted.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/json.hpp"

namespace hyps::cli {
namespace {

using testing::HasSubstr;

TEST(ForecastText, PutsWhatWasExpectedBesideWhatWasComputed) {
  partition::Plan plan;
  for (const char* name : {"ingest", "v01", "v02", "report"}) {
    plan.partitions.emplace_back().name = PartitionName(name);
    plan.partitions.back().cost.flops = 20'000'000;
  }
  const auto timeline = parse_json(R"([
      {"event": "stored", "ms": 9, "partition": "v01", "worker": "w1", "compute_ms": 1},
      {"event": "stored", "ms": 20, "partition": "v01", "worker": "w1", "compute_ms": 10},
      {"event": "stored", "ms": 30, "partition": "v02", "worker": "w2", "compute_ms": 5},
      {"event": "stored", "ms": 30, "partition": "report", "worker": "gone", "compute_ms": 5}])");
  const std::vector<planning::Device> devices{{.id = WorkerId("w1"), .gflops = 1.6},
                                              {.id = WorkerId("w2"), .gflops = 10}};
  const std::string text = forecast_text(timeline, plan, devices);
  EXPECT_THAT(text, HasSubstr("12.5         10.0  +25 %")) << "the last time";
  EXPECT_THAT(text, HasSubstr("2.0          5.0  -60 %"));
  EXPECT_THAT(text, HasSubstr("14.5         15.0  -3 %"));
  EXPECT_THAT(text, testing::Not(HasSubstr("report"))) << "nobody knows that worker now";
}

TEST(ForecastText, IsNoneOfAJobThatHasNothing) {
  EXPECT_EQ(forecast_text(nlohmann::json::array(), {}, {}), "");
}

}  // namespace
}  // namespace hyps::cli
