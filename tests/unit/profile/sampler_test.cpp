// Measuring: samples that are kept, loads that are read.
#include "common/plan/profile/measuring/sampler.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "common/base/file.hpp"
#include "common/plan/profile/measuring/load.hpp"
#include "common/plan/profile/measuring/pressure.hpp"
#include "common/plan/profile/measuring/probe.hpp"

namespace hyps::profile {
namespace {

TEST(Sampler, MeasuresEachLayerOfAProbe) {
  const auto layers = layers_of(*make_probe(2));
  const auto samples = measure_probe(2, {.threads = 1});
  ASSERT_TRUE(samples.ok()) << samples.error().message;
  ASSERT_EQ(samples->size(), layers->size());
  for (std::size_t i = 0; i < samples->size(); ++i) {
    const Sample& sample = (*samples)[i];
    EXPECT_EQ(sample.probe, 2U);
    EXPECT_EQ(sample.kind, (*layers)[i].kind);
    EXPECT_GE(sample.waiting, 1);
    EXPECT_GT(sample.features.back(), 0) << "memory is in use";
    EXPECT_FALSE(sample.kernel.empty());
  }
  EXPECT_GT(samples->front().processor_s, 0);
}

TEST(Samples, GoOnWhereTheyEndedAndRefuseAnotherDevices) {
  const TemporaryFolder folder("hyps-samples");
  const auto path = folder.path() / "samples.csv";
  const auto of = [](std::uint64_t probe, double waiting) {
    Sample sample{.probe = probe, .kind = "pooling", .kernel = "jit:avx2"};
    sample.features[0] = 123456789;
    sample.features[17] = 1.5e9;
    sample.processor_s = 0.25;
    sample.waiting = waiting;
    return sample;
  };
  auto file = SampleFile::open(path, "pi, 4 threads");
  ASSERT_TRUE(file.ok()) << file.error().message;
  EXPECT_EQ(file->next_probe(), 0U);
  ASSERT_TRUE(file->add({of(0, 2), of(0, 1.5)}).ok());
  ASSERT_TRUE(file->add({of(1, 1)}).ok());
  std::ofstream(path, std::ios::app) << "2,pooling,jit";  // killed while it wrote
  const auto again = SampleFile::open(path, "pi, 4 threads");
  ASSERT_TRUE(again.ok()) << again.error().message;
  EXPECT_EQ(again->next_probe(), 1U) << "the last one may lack layers";
  ASSERT_EQ(again->samples().size(), 2U);
  EXPECT_EQ(again->samples()[1].kind, "pooling");
  EXPECT_EQ(again->samples()[1].kernel, "jit:avx2");
  EXPECT_EQ(again->samples()[1].features[0], 123456789);
  EXPECT_EQ(again->samples()[1].features[17], 1.5e9);
  EXPECT_EQ(again->samples()[1].processor_s, 0.25);
  EXPECT_EQ(again->samples()[1].waiting, 1.5);
  const auto other = SampleFile::open(path, "pi, 1 threads");
  ASSERT_FALSE(other.ok());
  EXPECT_THAT(other.error().message, testing::HasSubstr("move it away"));
}

using Files = std::map<std::string, std::string>;
engine::FileReader reader_of(const Files& files) {
  return [&files](const std::string& path) -> std::optional<std::string> {
    const auto file = files.find(path);
    return file == files.end() ? std::nullopt : std::optional(file->second);
  };
}

TEST(LoadOfADevice, IsOthersPartOfTheMachine) {
  Files files{{"/proc/stat", "cpu  1000 0 200 9000 0 0 0 0 0 0\n"},
              {"/proc/meminfo", "MemTotal: 1000 kB\nMemFree: 1 kB\nMemAvailable: 400 kB\n"}};
  const Usage before = usage_now(reader_of(files));
  files["/proc/stat"] = "cpu  1150 0 250 9000 0 0 0 0 0 0\n";  // two seconds at 100 ticks
  const Usage after = usage_now(reader_of(files));
  const Load load = load_between(before, after, 1, 1, 4);
  EXPECT_DOUBLE_EQ(load.left, 75) << "one of two seconds is its own, of four processors";
  EXPECT_DOUBLE_EQ(load.system, 12.5);
  EXPECT_EQ(load.free_bytes, 400 * 1024);
  EXPECT_EQ(load.used_bytes, 600 * 1024);
}

TEST(LoadOfADevice, OfAControlGroupWithLimitsIsTheGroups) {
  Files files{{"/proc/stat", "cpu  1000 0 200 9000 0 0 0 0 0 0\n"},
              {"/proc/self/cgroup", "0::/pi\n"},
              {"/sys/fs/cgroup/pi/cpu.max", "20000 100000\n"},
              {"/sys/fs/cgroup/pi/cpu.stat", "usage_usec 3000000\nsystem_usec 1000000\n"},
              {"/sys/fs/cgroup/pi/memory.max", "5000\n"},
              {"/sys/fs/cgroup/pi/memory.current", "2000\n"}};
  const Usage usage = usage_now(reader_of(files));
  EXPECT_DOUBLE_EQ(usage.busy_s, 3);
  EXPECT_DOUBLE_EQ(usage.system_s, 1);
  EXPECT_EQ(usage.free_bytes, 3000);
  EXPECT_EQ(usage.used_bytes, 2000);
  files["/sys/fs/cgroup/pi/cpu.max"] = "max 100000\n";
  EXPECT_DOUBLE_EQ(usage_now(reader_of(files)).busy_s, 12) << "the machine's";
}

TEST(PressureOnADevice, IsNoneForEveryOtherProbeAndUpToAllProcessors) {
  double most = 0;
  for (std::uint64_t probe = 0; probe < 24; ++probe) {
    const Pressure pressure = pressure_for(probe, 4);
    EXPECT_EQ(pressure.processes == 0, probe % 2 == 0) << probe;
    most = std::max(most, pressure.processes * pressure.busy);
  }
  EXPECT_DOUBLE_EQ(most, 4);
}

}  // namespace
}  // namespace hyps::profile
