// A Pi's voltage and temperature, in a fake sysfs tree.
#include "services/worker/board.hpp"

#include <gtest/gtest.h>

#include <map>

#include "common/cluster/protocol/board.hpp"

namespace hyps::worker {
namespace {

class Board : public ::testing::Test {
 protected:
  static constexpr const char* kAlarm = "/sys/class/hwmon/hwmon1/in0_lcrit_alarm";
  static constexpr const char* kHeat = "/sys/class/thermal/thermal_zone0/temp";

  std::string problem_after(Milliseconds time) {
    if (!watch_) {
      watch_.emplace([this](const std::string& path) {
        // Older kernels log a backtrace when this file is read, and current ones lack it.
        EXPECT_FALSE(path.ends_with("get_throttled"));
        return files_.contains(path) ? std::optional(files_[path]) : std::nullopt;
      });
    }
    watch_->look(now_ += time);
    std::string text;
    for (const auto& one : watch_->problems(now_)) text += one.message;
    return text;
  }

  std::map<std::string, std::string> files_{{"/sys/class/hwmon/hwmon0/name", "cpu_thermal\n"},
                                            {"/sys/class/hwmon/hwmon1/name", "rpi_volt\n"},
                                            {kAlarm, "0\n"},
                                            {kHeat, "79500\n"}};
  const Milliseconds step_{2000};

 private:
  std::optional<BoardWatch> watch_;
  Milliseconds now_{0};
};

TEST_F(Board, AShortDipInTheVoltageIsReportedForTenMinutes) {
  EXPECT_EQ(problem_after(step_), "");
  files_[kAlarm] = "1\n";
  EXPECT_EQ(problem_after(step_), protocol::kUnderVoltage.message);
  files_[kAlarm] = "0\n";
  EXPECT_EQ(problem_after(BoardWatch::kMemory - step_), protocol::kUnderVoltage.message);
  EXPECT_EQ(problem_after(step_), "");
}

TEST_F(Board, ItThrottlesFromEightyDegrees) {
  files_["/proc/cpuinfo"] = "Model\t\t: Raspberry Pi 3 Model B Rev 1.2\n";
  EXPECT_EQ(problem_after(step_), "");
  files_[kHeat] = "80000\n";
  EXPECT_EQ(problem_after(step_), protocol::kThermalThrottling.message);
}

TEST_F(Board, APi3BPlusThrottlesFromSixtyDegrees) {
  files_["/proc/cpuinfo"] = "Model\t\t: Raspberry Pi 3 Model B Plus Rev 1.3\n";
  files_[kHeat] = "59500\n";
  EXPECT_EQ(problem_after(step_), "");
  files_[kHeat] = "60000\n";
  EXPECT_EQ(problem_after(step_), protocol::kThermalThrottling.message);
}

TEST_F(Board, AnotherMachineMayBeHot) {
  files_["/sys/class/hwmon/hwmon1/name"] = "coretemp\n";
  files_[kHeat] = "90000\n";
  EXPECT_EQ(problem_after(step_), "");
}

}  // namespace
}  // namespace hyps::worker
