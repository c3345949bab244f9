// Plans that run whole networks on windows and crops.
#include <gmock/gmock.h>

#include <functional>

#include "common/plan/partition/regions.hpp"

namespace hyps::partition::testing {
namespace {

constexpr Replication kTwoOfThree{Replication::Mode::majority, 3, 2};

Plan region_plan(const std::vector<std::string>& models, const Replication& replication = {}) {
  Partition whole;
  whole.nodes = {0, 1};
  whole.outputs = {{"head/y", cnn::DType::f32, {1, 10}}};
  std::vector<RegionNetwork> networks;
  networks.reserve(models.size());
  for (const std::string& model : models) networks.push_back({model, whole, 5});
  Plan plan;
  plan.model = "net";
  plan.partitions =
      region_partitions(networks, replication, {kPictureTensor, cnn::DType::f32, {8}});
  return plan;
}

TEST(RegionPlan, passes_the_check_and_survives_json) {
  for (const Plan& plan : {region_plan({"windows"}), region_plan({"windows", "plates"}),
                           region_plan({"windows", "plates"}, kTwoOfThree)}) {
    EXPECT_TRUE(check(plan).ok());
    EXPECT_TRUE(has_regions(plan));
    EXPECT_FALSE(is_fusable(plan));
    const auto again = plan_from_json(to_json(plan));
    ASSERT_TRUE(again.ok()) << again.error().message;
    EXPECT_EQ(to_json(*again), to_json(plan));
    EXPECT_EQ(again->partitions[1].max_regions, 5);
  }
}

TEST(RegionPlan, replicas_return_the_outputs_of_the_network) {
  const Plan plan = region_plan({"windows"}, kTwoOfThree);
  const auto& outputs = plan.partitions[1].outputs;
  ASSERT_EQ(outputs.size(), 2U);
  EXPECT_EQ(network_output_name(outputs[0].name), "head/y");
  EXPECT_EQ(network_output_name(outputs[1].name), kPictureTensor);
}

TEST(RegionPlan, models_may_repeat_or_be_named_like_steps) {
  const Plan plan = region_plan({"windows", "windows", "report", "join01", "report"});
  EXPECT_TRUE(check(plan).ok());
}

TEST(RegionPlan, has_a_limited_number_of_networks) {
  std::vector<std::string> models(kMaxRegionNetworks, "model");
  EXPECT_TRUE(check(region_plan(models)).ok());
  models.emplace_back("model");
  EXPECT_FALSE(check(region_plan(models)).ok());
}

TEST(RegionPlan, is_refused_if_malformed) {
  // The partitions are ingest, windows, join01, plates and report.
  using Partitions = std::vector<Partition>;
  const std::vector<std::function<void(Partitions&)>> faults{
      [](Partitions& p) { p[1].max_regions = 0; },
      [](Partitions& p) { p[3].max_regions = kMaxRegions + 1; },
      [](Partitions& p) { p[2].safe_zone = false; },
      [](Partitions& p) { p[2].kind = Kind::vertical; },
      [](Partitions& p) { p[2].replication = kTwoOfThree; },
      [](Partitions& p) { p[2].inputs.pop_back(); },
      [](Partitions& p) { p[1].inputs.pop_back(); },
      [](Partitions& p) { p[1].name.text = "windows[0]"; },
      [](Partitions& p) { p[3].inputs = p[1].inputs; },
      [](Partitions& p) { std::swap(p[0].outputs[0], p[0].outputs[1]); },
      [](Partitions& p) { p[4].inputs.push_back(p[1].outputs[0]); },
      [](Partitions& p) { p.erase(p.begin() + 2); }};
  for (std::size_t i = 0; i < faults.size(); ++i) {
    Plan plan = region_plan({"windows", "plates"});
    faults[i](plan.partitions);
    EXPECT_FALSE(check(plan).ok()) << "fault " << i;
    EXPECT_FALSE(plan_from_json(to_json(plan)).ok()) << "fault " << i;
  }
}

}  // namespace
}  // namespace hyps::partition::testing
