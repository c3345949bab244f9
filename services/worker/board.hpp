// Watches a Raspberry Pi's supply voltage and temperature through sysfs.
#pragma once

#include <optional>
#include <string>

#include "common/base/time.hpp"
#include "common/cluster/protocol/board.hpp"
#include "common/model/engine/cpus.hpp"

namespace hyps::worker {

class BoardWatch {
 public:
  // A dip in the voltage may last only a moment, so a problem is reported for this long.
  static constexpr Milliseconds kMemory{600'000};

  explicit BoardWatch(engine::FileReader read);

  [[nodiscard]] bool has_sensors() const { return voltage_alarm_.has_value(); }
  // Call this often. It reads sysfs every two seconds, and never on other machines.
  void look(Milliseconds now);
  [[nodiscard]] std::vector<protocol::WorkerProblem> problems(Milliseconds now) const;

 private:
  [[nodiscard]] long number_in(const std::string& file) const;

  const engine::FileReader read_;
  const long throttling_millidegrees_;
  std::optional<std::string> voltage_alarm_;  // The file of the Pi's driver.
  Milliseconds next_look_{0};
  Milliseconds under_voltage_until_{0};
  Milliseconds throttled_until_{0};
};

}  // namespace hyps::worker
