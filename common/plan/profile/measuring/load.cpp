#include "common/plan/profile/measuring/load.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <sstream>

#include "common/base/proc_file.hpp"
#include "common/model/engine/engine.hpp"

namespace hyps::profile {

namespace {

double steady_s() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

double own_processor_s() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(used.ru_utime) + seconds(used.ru_stime);
}

}  // namespace

Usage usage_now(const engine::FileReader& read) {
  const engine::CpuLoad cpu = engine::read_cpu_load(read);
  const std::string memory = read("/proc/meminfo").value_or("");
  Usage usage{cpu.busy_s, cpu.system_s, engine::number_after("MemAvailable:", memory) * 1024};
  usage.used_bytes = engine::number_after("MemTotal:", memory) * 1024 - usage.free_bytes;
  const std::string group = "/sys/fs/cgroup" + engine::cgroup_path(read, "").value_or("");
  std::istringstream limit(read(group + "/memory.max").value_or("max"));
  std::istringstream current(read(group + "/memory.current").value_or(""));
  double most = 0;
  double used = 0;
  if (limit >> most && current >> used) {
    usage.used_bytes = used;
    usage.free_bytes = std::max(0.0, most - used);
  }
  return usage;
}

Load load_between(const Usage& before, const Usage& after, double seconds, double own_s,
                  double processors) {
  const double all_s = std::max(1e-3, seconds * std::max(0.01, processors));
  const auto percent = [&](double used_s) { return std::clamp(100 * used_s / all_s, 0.0, 100.0); };
  return {.left = 100 - percent(after.busy_s - before.busy_s - own_s),
          .system = percent(after.system_s - before.system_s),
          .free_bytes = after.free_bytes,
          .used_bytes = after.used_bytes};
}

LoadMeter::LoadMeter()
    : before_(usage_now(read_proc_file)), begun_s_(steady_s()), own_s_(own_processor_s()) {}

Load LoadMeter::since() const {
  return load_between(before_, usage_now(read_proc_file), steady_s() - begun_s_,
                      own_processor_s() - own_s_, engine::allowed_cpus());
}

}  // namespace hyps::profile
