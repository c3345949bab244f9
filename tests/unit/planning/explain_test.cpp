// A plan in words.
#include "common/plan/render/explain.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "networks.hpp"

namespace hyps::planning {
namespace {

using testing::Contains;
using testing::HasSubstr;

struct Explained {
  partition::Plan plan;
  std::vector<Device> devices;
  std::vector<Slot> slots;
};

Explained explained(const std::string& name, int count, std::int64_t memory) {
  Explained all;
  for (int i = 0; i < count; ++i) {
    all.devices.push_back({.id = WorkerId("w" + std::to_string(i)),
                           .memory_bytes = memory,
                           .safe_zone = true,
                           .gflops = 10});
  }
  auto plan = plan_for(network(name), name, all.devices);
  EXPECT_TRUE(plan.ok());
  all.plan = std::move(*plan);
  all.slots = schedule_of(all.plan, place(all.plan, all.devices, {}, {}), all.devices, {});
  return all;
}

TEST(Explain, SaysWhatMemoryAndTimeHaveCut) {
  const Explained yolo = explained("yolov2", 6, std::int64_t{1} << 30);
  EXPECT_THAT(reasons_of_cuts(yolo.plan, yolo.devices),
              Contains(HasSubstr("bands of rows, computed in parallel")));
  const Explained vgg = explained("vgg16", 4, std::int64_t{256} << 20);
  const auto reasons = reasons_of_cuts(vgg.plan, vgg.devices);
  EXPECT_THAT(reasons, Contains(HasSubstr("slices: one device has too little memory")));
  EXPECT_EQ(reasons.front(), "ingest: reads the image, in the safe zone");
}

TEST(Explain, TimeIsComputingOrMoving) {
  const Explained yolo = explained("yolov2", 6, std::int64_t{1} << 30);
  const Limits limits = limits_of(yolo.plan, yolo.slots);
  double last_s = 0;
  double longest_s = 0;
  for (const Slot& slot : yolo.slots) {
    last_s = std::max(last_s, slot.end_s);
    longest_s = std::max(longest_s, slot.end_s - slot.begin_s);
  }
  EXPECT_NEAR(limits.computing_s + limits.moving_s, last_s, 1e-9);
  EXPECT_GT(limits.moving_s, 0);
  EXPECT_GE(limits.computing_s, limits.longest.end_s - limits.longest.begin_s);
  EXPECT_LE(limits.longest.end_s - limits.longest.begin_s, longest_s);
}

TEST(Explain, EachDeviceHasItsShare) {
  const Explained yolo = explained("yolov2", 6, std::int64_t{1} << 30);
  const auto shares = shares_of(yolo.plan, yolo.slots, yolo.devices);
  ASSERT_EQ(shares.size(), 6U);
  std::int64_t held = 0;
  for (const Share& share : shares) {
    held += share.held_bytes;
    EXPECT_GT(share.computes_s, 0) << share.worker.text;
    EXPECT_GT(share.takes_bytes, 0) << share.worker.text;
  }
  std::int64_t wanted = 0;
  for (const auto& part : yolo.plan.partitions) wanted += part.memory_bytes();
  EXPECT_EQ(held, wanted);
}

}  // namespace
}  // namespace hyps::planning
