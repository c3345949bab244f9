#include "common/plan/render/chart.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace hyps::planning {
namespace {

using testing::HasSubstr;
using testing::Not;

Slot slot(const std::string& partition, const std::string& worker, double begin_s, double end_s) {
  return {PartitionName(partition), WorkerId(worker), begin_s, begin_s, begin_s, end_s, end_s};
}

TEST(Chart, ShowsEachWorkerAndPartition) {
  const std::string svg = to_svg(
      "Plan <m>", {{"predicted", {slot("v01", "w1", 0, 1.25), slot("short", "w2", 1.25, 1.251)}},
                   {"measured", {slot("v01", "w1", 0, 0.5)}}});
  EXPECT_THAT(svg, HasSubstr("Plan &lt;m&gt;"));
  EXPECT_THAT(svg, HasSubstr("predicted: 1251 ms"));
  EXPECT_THAT(svg, HasSubstr("measured: 500 ms"));
  EXPECT_THAT(svg, HasSubstr(">v01</text>"));
  EXPECT_THAT(svg, Not(HasSubstr(">short</text>"))) << "it has no room for its name";
  EXPECT_THAT(svg, HasSubstr("short: 0.0 ms receiving inputs, 1.0 ms computing"));
}

TEST(Chart, OfNothingIsAPictureToo) {
  EXPECT_THAT(to_svg("nothing", {}), HasSubstr("</svg>"));
  EXPECT_THAT(to_svg("no time", {{"x", {slot("v01", "w1", 0, 0)}}}), HasSubstr("</svg>"));
}

}  // namespace
}  // namespace hyps::planning
