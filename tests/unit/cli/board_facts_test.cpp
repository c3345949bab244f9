#include "services/cli/local/board_facts.hpp"

#include <gmock/gmock.h>

#include <map>

namespace hyps::cli {
namespace {

using testing::Pair;

BoardFacts facts_of(const std::map<std::string, std::string>& files) {
  return board_facts([&](const std::string& path) {
    return files.contains(path) ? std::optional(files.at(path)) : std::nullopt;
  });
}

TEST(BoardFacts, DescribeAPiWithoutItsSerialNumber) {
  EXPECT_THAT(
      facts_of({{"/proc/cpuinfo",
                 "processor\t: 0\n\nSerial\t\t: 1234\nModel\t\t: Raspberry Pi 5 Model B Rev 1.0\n"},
                {"/etc/os-release", "PRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\nID=debian\n"},
                {"/proc/meminfo", "MemTotal:        1014784 kB\n"},
                {"/sys/devices/system/cpu/cpu0/cpufreq/scaling_cur_freq", "1500000\n"},
                {"/sys/devices/system/cpu/cpu0/cpufreq/scaling_max_freq", "2400000\n"},
                {"/sys/class/thermal/thermal_zone0/temp", "81250\n"}}),
      testing::ElementsAre(Pair("board", "Raspberry Pi 5 Model B Rev 1.0"),
                           Pair("system", "Debian GNU/Linux 13 (trixie)"),
                           Pair("memory", "991 MiB"), Pair("clock", "1500 MHz"),
                           Pair("clock_limit", "2400 MHz"), Pair("temperature", "81 °C")));
}

TEST(BoardFacts, AreUnknownWithoutTheFiles) {
  EXPECT_THAT(facts_of({}), testing::Each(Pair(testing::_, "unknown")));
}

}  // namespace
}  // namespace hyps::cli
