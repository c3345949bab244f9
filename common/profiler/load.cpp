#include "common/profiler/load.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <sstream>

#include "common/base/proc_file.hpp"
#include "common/engine/engine.hpp"

namespace hyps::profile {

namespace {

// Of lines "key value …"; 0 where there is none.
double number_of(const std::string& text, const std::string& key) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string word;
    double value = 0;
    if (words >> word >> value && word == key) return value;
  }
  return 0;
}

// The first line of /proc/stat: ticks of user, nice, system, idle, iowait, irq, softirq, steal.
void read_machine(const ReadsFile& read, Usage& usage) {
  std::istringstream words(read("/proc/stat").value_or(""));
  std::string cpu;
  double user = 0;
  double nice = 0;
  double system = 0;
  double idle = 0;
  double waiting = 0;
  double interrupts = 0;
  double soft = 0;
  words >> cpu >> user >> nice >> system >> idle >> waiting >> interrupts >> soft;
  const auto ticks_per_s = static_cast<double>(::sysconf(_SC_CLK_TCK));
  usage.system_s = (system + interrupts + soft) / ticks_per_s;
  usage.busy_s = (user + nice) / ticks_per_s + usage.system_s;
  const std::string memory = read("/proc/meminfo").value_or("");
  usage.free_bytes = number_of(memory, "MemAvailable:") * 1024;
  usage.used_bytes = number_of(memory, "MemTotal:") * 1024 - usage.free_bytes;
}

// "0::/user.slice/…": empty where there is no group of version 2.
std::string own_group(const ReadsFile& read) {
  std::istringstream lines(read("/proc/self/cgroup").value_or(""));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("0::")) return "/sys/fs/cgroup" + line.substr(3);
  }
  return {};
}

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

Usage usage_now(const ReadsFile& read) {
  Usage usage;
  read_machine(read, usage);
  const std::string group = own_group(read);
  if (group.empty()) return usage;
  const std::string quota = read(group + "/cpu.max").value_or("max");
  const std::string stat = read(group + "/cpu.stat").value_or("");
  if (!quota.starts_with("max") && !stat.empty()) {
    usage.busy_s = number_of(stat, "usage_usec") * 1e-6;
    usage.system_s = number_of(stat, "system_usec") * 1e-6;
  }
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
