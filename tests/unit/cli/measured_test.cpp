#include "services/cli/output/measured.hpp"

#include <gtest/gtest.h>

#include "common/base/json.hpp"

namespace hyps::cli {
namespace {

partition::Partition part(const std::string& name, std::int64_t in, std::int64_t out) {
  partition::Partition made;
  made.name = PartitionName(name);
  made.inputs = {{"in", cnn::DType::u8, {in}}};
  made.outputs = {{"out", cnn::DType::u8, {out}}};
  return made;
}

TEST(MeasuredSlots, AreOfTheResultThatWasStored) {
  partition::Plan plan;
  plan.partitions = {part("ingest", 10, 10), part("v01", 300, 100), part("report", 10, 10)};
  const auto timeline = parse_json(R"([
      {"event": "accepted", "ms": 0},
      {"event": "started", "ms": 10, "partition": "v01", "worker": "w1"},
      {"event": "recovered", "ms": 50, "partition": "v01", "worker": "w1"},
      {"event": "started", "ms": 60, "partition": "v01", "worker": "w2"},
      {"event": "started", "ms": 70, "partition": "report", "worker": "w1"},
      {"event": "stored", "ms": 260, "partition": "v01", "worker": "w2", "compute_ms": 60,
       "load_ms": 40},
      {"event": "stored", "ms": 270, "partition": "unknown", "worker": "w2"}])");
  const auto slots = measured_slots(timeline, plan);
  ASSERT_EQ(slots.size(), 1U);
  EXPECT_EQ(slots[0].worker.text, "w2");
  EXPECT_DOUBLE_EQ(slots[0].given_s, 0.06);
  EXPECT_DOUBLE_EQ(slots[0].begin_s, 0.06 + 0.1 * 3 / 4) << "three quarters of the bytes came";
  EXPECT_DOUBLE_EQ(slots[0].end_s, slots[0].begin_s + 0.1);
  EXPECT_DOUBLE_EQ(slots[0].sent_s, 0.26);
}

}  // namespace
}  // namespace hyps::cli
