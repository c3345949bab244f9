// Finished jobs correct the predictions, and with them the plan.
#include "common/plan/planning/observed.hpp"

#include <gtest/gtest.h>

#include <limits>

#include "common/plan/planning/refine.hpp"
#include "networks.hpp"

namespace hyps::planning {
namespace {

// AlexNet on a slow end device with the hub, and a fast edge device behind 4G.
class Observations : public testing::Test {
 protected:
  void observe(std::vector<protocol::StepTime> steps, std::vector<protocol::MapRatio> maps = {}) {
    const auto costs = std::make_shared<const protocol::ObservedCosts>(
        protocol::ObservedCosts{structure, std::move(steps), std::move(maps)});
    for (Device& device : devices) device.observed = costs;
    take_map_parts(graph, devices);
    take_corrections(graph, devices);
  }
  [[nodiscard]] partition::Plan plan() const {
    partition::Plan made = plan_for(graph, "net", devices).value();
    refine(graph, made, devices);
    return made;
  }
  [[nodiscard]] double seconds(const partition::Plan& any, const WorkerId& worker,
                               std::size_t index) const {
    return computing_s(any, devices).at(worker).at(index);
  }
  static protocol::StepTime step_of(const WorkerId& worker, const partition::Partition& part,
                                    double seconds) {
    return {worker, part.kind == partition::Kind::ingest,
            static_cast<std::uint32_t>(part.nodes.begin),
            static_cast<std::uint32_t>(part.nodes.end), seconds};
  }

  const cnn::Graph& graph = network("alexnet");
  std::uint64_t structure = partition::structure_digest_of(graph);
  const WorkerId end{"end"};
  const WorkerId edge{"edge"};
  std::vector<Device> devices{{.id = end,
                               .memory_bytes = 1024 * kMega,
                               .safe_zone = true,
                               .gflops = 25,
                               .sending_rate = 125e6,
                               .arriving_rate = 125e6,
                               .picture_bytes = 164e3},
                              {.id = edge,
                               .memory_bytes = 1024 * kMega,
                               .safe_zone = true,
                               .gflops = 125,
                               .sending_rate = 29.1e6 / 8,
                               .arriving_rate = 8.8e6 / 8,
                               .picture_bytes = 164e3}};
};

TEST_F(Observations, ACutThatTurnsOutSlowGivesWayToTheEdge) {
  observe({});
  const partition::Plan cut = plan();
  ASSERT_EQ(cut.partitions.size(), 4U);
  const Placement placement = place(cut, devices, {}, {});
  ASSERT_EQ(placement.worker_of.at(cut.partitions[1].name), end);
  EXPECT_EQ(replacement_threshold(cut, devices), 0.8);

  observe({step_of(end, cut.partitions[0], 0.06), step_of(end, cut.partitions[1], 0.11)});
  EXPECT_NEAR(seconds(cut, end, 0), 0.06, 1e-9);
  EXPECT_NEAR(seconds(cut, end, 1), 0.11, 1e-4);
  const partition::Plan uncut = plan();
  ASSERT_TRUE(partition::is_fusable(uncut));
  const Placement moved = place(uncut, devices, {}, {});
  EXPECT_EQ(moved.worker_of.at(uncut.partitions[1].name), edge);
  EXPECT_LT(predict_latency_s(uncut, moved, devices, {}),
            predict_latency_s(cut, placement, devices, {}) * replacement_threshold(uncut, devices));
}

TEST_F(Observations, OtherDevicesTimesCountUntilADeviceHasItsOwn) {
  const partition::Plan cut = plan();
  observe({step_of(end, cut.partitions[0], 0.06)});
  EXPECT_NEAR(seconds(cut, edge, 0), 0.012, 1e-9);
  devices[0].slowdown = 2;
  observe({step_of(edge, cut.partitions[0], 0.02), step_of(end, cut.partitions[0], 0.06)});
  EXPECT_NEAR(seconds(cut, edge, 0), 0.02, 1e-9);
  EXPECT_NEAR(seconds(cut, end, 0), 0.12, 1e-9);
}

TEST_F(Observations, TheRestOfAFusedTaskBelongsToTheOtherLayers) {
  const partition::Plan cut = plan();
  observe({step_of(end, cut.partitions[0], 0.06),
           step_of(end, cut.partitions[1], 0.11),
           {end, true, 0, static_cast<std::uint32_t>(graph.nodes.size()), 0.25}});
  EXPECT_NEAR(seconds(cut, end, 2), 0.08, 1e-3);
}

TEST_F(Observations, ACompressedSizeReplacesTheAssumedOne) {
  const std::string& map = graph.nodes[1].outputs[0];
  observe({}, {{map, 0.1}});
  EXPECT_EQ(devices[0].map_parts->at(map), 0.1);
  EXPECT_EQ(devices[0].map_parts->at(graph.outputs[0].name), 1) << "small maps are not compressed";
}

TEST_F(Observations, AreIgnoredIfTheyMakeNoSenseOrDescribeAnotherNetwork) {
  const partition::Plan cut = plan();
  const auto before = computing_s(cut, devices);
  observe({{end, false, 3, 1U << 31U, 1},
           {end, false, 5, 2, 1},
           {end, true, 0, 0, std::numeric_limits<double>::quiet_NaN()},
           {WorkerId("gone"), true, 0, 0, 1}},
          {{graph.nodes[1].outputs[0], -1}});
  EXPECT_EQ(computing_s(cut, devices), before);
  EXPECT_EQ(*devices[0].map_parts, map_parts_of(graph));
  ++structure;
  observe({{end, true, 0, 0, 1}});
  EXPECT_EQ(computing_s(cut, devices), before);
}

TEST_F(Observations, OutliveTheirPlanButNotTheirNetwork) {
  const protocol::ObservedCosts earlier{
      1, {{end, true, 0, 0, 1}, {end, false, 0, 4, 2}}, {{"x", 0.5}}};
  protocol::ObservedCosts latest{1, {{end, true, 0, 0, 3}}, {}};
  const protocol::ObservedCosts both = merged(latest, earlier);
  EXPECT_EQ(both.steps, (std::vector{latest.steps[0], earlier.steps[1]}));
  EXPECT_EQ(both.maps, earlier.maps);
  latest.structure = 2;
  EXPECT_EQ(merged(latest, earlier), latest);
}

}  // namespace
}  // namespace hyps::planning
