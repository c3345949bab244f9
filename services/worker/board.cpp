#include "services/worker/board.hpp"

#include <cstdlib>
#include <utility>

namespace hyps::worker {
namespace {

constexpr Milliseconds kSensorPeriod{2000};  // The driver updates its alarm this often.
constexpr int kMaxMonitors = 16;
constexpr const char* kTemperature = "/sys/class/thermal/thermal_zone0/temp";

// The kernel does not report the firmware's throttling, so it is inferred from the temperature.
// A Pi 3 A+ or B+ slows down at a lower one, the default of temp_soft_limit in config.txt.
long throttling_millidegrees(const std::string& cpuinfo) {
  const bool has_soft_limit = cpuinfo.find("Pi 3 Model A Plus") != std::string::npos ||
                              cpuinfo.find("Pi 3 Model B Plus") != std::string::npos;
  return has_soft_limit ? 60'000 : 80'000;
}

}  // namespace

BoardWatch::BoardWatch(engine::FileReader read)
    : read_(std::move(read)),
      throttling_millidegrees_(throttling_millidegrees(read_("/proc/cpuinfo").value_or(""))) {
  for (int i = 0; i < kMaxMonitors; ++i) {
    const std::string folder = "/sys/class/hwmon/hwmon" + std::to_string(i);
    if (read_(folder + "/name").value_or("").starts_with("rpi_volt")) {
      voltage_alarm_ = folder + "/in0_lcrit_alarm";
    }
  }
}

long BoardWatch::number_in(const std::string& file) const {
  return std::strtol(read_(file).value_or("").c_str(), nullptr, 10);
}

void BoardWatch::look(Milliseconds now) {
  if (!voltage_alarm_ || now < next_look_) return;
  next_look_ = now + kSensorPeriod;
  if (number_in(*voltage_alarm_) != 0) under_voltage_until_ = now + kMemory;
  if (number_in(kTemperature) >= throttling_millidegrees_) throttled_until_ = now + kMemory;
}

std::vector<protocol::WorkerProblem> BoardWatch::problems(Milliseconds now) const {
  std::vector<protocol::WorkerProblem> found;
  if (now < under_voltage_until_) found.push_back(protocol::kUnderVoltage);
  if (now < throttled_until_) found.push_back(protocol::kThermalThrottling);
  return found;
}

}  // namespace hyps::worker
