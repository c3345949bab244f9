// A slow end device with the hub, and a fast edge device that may not see images or results.
#include <gtest/gtest.h>

#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/refine.hpp"
#include "networks.hpp"

namespace hyps::planning {
namespace {

double untrusted_edge_s(const std::string& name, Strategy strategy, double up_mbit,
                        double down_mbit) {
  const cnn::Graph& graph = network(name);
  std::vector<Device> devices{{.id = WorkerId("end"),
                               .memory_bytes = 1024 * kMega,
                               .safe_zone = true,
                               .gflops = 1.25,
                               .sending_rate = 125e6,
                               .arriving_rate = 125e6},
                              {.id = WorkerId("edge"),
                               .memory_bytes = 1024 * kMega,
                               .gflops = 100,
                               .sending_rate = down_mbit / 8 * 1e6,
                               .arriving_rate = up_mbit / 8 * 1e6}};
  take_map_parts(graph, devices);
  auto plan = plan_for(graph, name, devices, partition::Objective::latency, strategy).value();
  refine(graph, plan, devices);
  return predict_latency_s(plan, place(plan, devices, {}, {}), devices, Link());
}

TEST(UntrustedEdge, ASecondCutBeatsEverySingleCut) {
  for (const char* name : {"crnn", "unet"}) {
    EXPECT_LT(untrusted_edge_s(name, Strategy::end_edge, 18.88, 54.97),
              untrusted_edge_s(name, Strategy::neurosurgeon, 18.88, 54.97) / 2)
        << name;
  }
}

TEST(UntrustedEdge, ACutInsideABranchPaysForAllItsMaps) {
  EXPECT_LE(untrusted_edge_s("googlenet", Strategy::end_edge, 1.1, 4.6),
            untrusted_edge_s("googlenet", Strategy::device, 1.1, 4.6));
}

}  // namespace
}  // namespace hyps::planning
