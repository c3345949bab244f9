// What other programs leave a worker, and when the hub is told.
#include "services/worker/condition.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <map>
#include <string>

namespace hyps::worker {
namespace {

class Machine {
 public:
  std::map<std::string, std::string> files;
  std::vector<int> processes;

  void took(int id, const std::string& name, double seconds) {
    taken_s_[id] += seconds;
    all_s_ += seconds;
    const auto ticks = [](double s) { return s * static_cast<double>(::sysconf(_SC_CLK_TCK)); };
    files[fmt::format("/proc/{}/stat", id)] =
        fmt::format("{} ({}) {} 1 1 1 0 -1 4 0 0 0 0 {:.0f} 0 0 0 20", id, name,
                    seconds > 0 ? 'R' : 'S', ticks(taken_s_[id]));
    files["/proc/stat"] = fmt::format("cpu  {:.0f} 0 0 5000 0 0 0 0\n", ticks(all_s_));
    if (std::find(processes.begin(), processes.end(), id) == processes.end()) {
      processes.push_back(id);
    }
  }
  System system() {
    return {[this](const std::string& path) -> std::optional<std::string> {
              const auto file = files.find(path);
              if (file == files.end()) return std::nullopt;
              return file->second;
            },
            [this] { return processes; }};
  }

 private:
  std::map<int, double> taken_s_;
  double all_s_ = 0;
};

TEST(Neighbours, AreAllProgramsButTheClusters) {
  Machine machine;
  machine.took(1, "hyps-worker", 100);
  machine.took(2, "a (b) c", 100);
  Neighbours neighbours(machine.system());
  EXPECT_EQ(neighbours.look(10).of, 0) << "nothing to compare with";
  machine.took(1, "hyps-worker", 8);
  machine.took(3, "mosquitto", 2);
  machine.took(2, "a (b) c", 5);
  const auto busy = neighbours.look(20);
  EXPECT_NEAR(busy.cores, 0.5, 1e-9);
  EXPECT_GT(busy.of, 0);
}

TEST(Neighbours, OfALimitedGroupAreThoseInIt) {
  for (const bool is_v2 : {true, false}) {
    Machine machine;
    const std::string folder = is_v2 ? "/sys/fs/cgroup/pi" : "/sys/fs/cgroup/cpu/pi";
    machine.files["/proc/self/cgroup"] = is_v2 ? "0::/pi\n" : "5:memory:/x\n4:cpu,cpuacct:/pi\n";
    if (is_v2) {
      machine.files[folder + "/cpu.max"] = "30000 100000\n";
    } else {
      machine.files[folder + "/cpu.cfs_quota_us"] = "3000\n";
      machine.files[folder + "/cpu.cfs_period_us"] = "10000\n";
    }
    machine.files[folder + "/cgroup.procs"] = "1\n2\n";
    for (const int id : {1, 2, 3}) machine.took(id, id == 1 ? "hyps-worker" : "other", 1);
    Neighbours neighbours(machine.system());
    neighbours.look(0);
    for (const int id : {1, 2, 3}) machine.took(id, id == 1 ? "hyps-worker" : "other", 1);
    const auto busy = neighbours.look(10);
    EXPECT_NEAR(busy.cores, 0.1, 1e-9);
    EXPECT_NEAR(busy.of, 0.3, 1e-9);
  }
}

TEST(Neighbours, AreMeasuredAfreshWhenTheQuotaIsLifted) {
  Machine machine;
  machine.files["/sys/fs/cgroup/cpu.max"] = "30000 100000";
  machine.files["/sys/fs/cgroup/cpu.stat"] = "usage_usec 1000000";
  machine.took(1, "other", 1000);
  Neighbours neighbours(machine.system());
  neighbours.look(0);
  machine.files["/sys/fs/cgroup/cpu.max"] = "max 100000";
  EXPECT_EQ(neighbours.look(10).cores, 0);
  machine.took(1, "other", 5);
  EXPECT_NEAR(neighbours.look(20).cores, 0.5, 1e-9);
}

TEST(Neighbours, SlowDownAWorkerOnceCoresAreScarce) {
  EXPECT_EQ(slowdown_by({.cores = 1, .programs = 1, .of = 4}, 2), 1);
  EXPECT_EQ(slowdown_by({.cores = 4, .programs = 4, .of = 4}, 4), 2);
  EXPECT_NEAR(slowdown_by({.cores = 0.1, .programs = 1, .of = 0.3}, 0.3), 1.5, 1e-9);
  EXPECT_NEAR(slowdown_by({.cores = 0.3, .programs = 5, .of = 0.3}, 0.3), 6, 1e-9);
  EXPECT_EQ(slowdown_by({.cores = 5, .programs = 5, .of = 0}, 4), 1) << "not known yet";
}

TEST(Condition, IsToldWhenItHasClearlyChanged) {
  Machine machine;
  machine.files["/proc/self/cgroup"] = "0::/\n";
  machine.files["/sys/fs/cgroup/cpu.max"] = "100000 100000";
  machine.files["/sys/fs/cgroup/cgroup.procs"] = "7";
  ConditionWatch watch(1, machine.system());
  Milliseconds now{0};
  // Told in a minute during which another program has that part of the core.
  const auto told = [&](double busy, double round_trip_s) {
    std::vector<protocol::Condition> all;
    for (int i = 0; i < 120; ++i) {
      machine.took(7, "other", busy * 0.5);
      now += Milliseconds(500);
      if (const auto condition = watch.look(round_trip_s, now)) all.push_back(*condition);
    }
    return all;
  };
  EXPECT_EQ(told(0, 0.001).size(), 1U);
  EXPECT_TRUE(told(0.1, 0.0005).empty()) << "hardly anything";
  const auto loaded = told(1, 0.001);
  ASSERT_FALSE(loaded.empty());
  EXPECT_LE(loaded.size(), 5U);
  EXPECT_GT(loaded.back().slowdown, 1.6);
  EXPECT_EQ(told(1, 0.04).size(), 1U);
  watch.tell_again();
  EXPECT_EQ(told(1, 0.04).size(), 1U);
}

// A process can exit between the open and the read of its file. Reading a folder fails likewise.
TEST(ThisSystem, SurvivesAReadThatFails) {
  EXPECT_EQ(this_system().read("/proc/self"), std::nullopt);
  EXPECT_TRUE(
      this_system().read("/proc/self/stat").value().starts_with(std::to_string(::getpid())));
}

}  // namespace
}  // namespace hyps::worker
