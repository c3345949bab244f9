#include "common/model/engine/cpus.hpp"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <sstream>
#include <thread>
#include <vector>

#include "common/base/proc_file.hpp"
#include "common/model/engine/engine.hpp"

namespace hyps::engine {
namespace {

std::optional<std::int64_t> parse_integer(std::string_view text) {
  const auto first = text.find_first_not_of(" \t\n");
  if (first == std::string_view::npos) return std::nullopt;
  text.remove_prefix(first);
  const auto last = text.find_last_not_of(" \t\n");
  text = text.substr(0, last + 1);
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<double> ratio(std::optional<std::int64_t> quota, std::optional<std::int64_t> period) {
  if (!quota || !period || *quota <= 0 || *period <= 0) return std::nullopt;
  return static_cast<double>(*quota) / static_cast<double>(*period);
}

std::optional<double> quota_of(const FileReader& read, const std::string& folder) {
  if (const auto v2 = read(folder + "/cpu.max")) return parse_cpu_max(*v2);
  return parse_cfs_quota(read(folder + "/cpu.cfs_quota_us").value_or(""),
                         read(folder + "/cpu.cfs_period_us").value_or(""));
}

// The process's cgroups that have a quota. Each mount's root follows the cgroups below it.
std::vector<CpuLoad> limited_cgroups(const FileReader& read, bool with_ancestors) {
  const std::string v1 = cgroup_path(read, "cpu").value_or("");
  const std::string v2 = cgroup_path(read, "").value_or("");
  std::vector<CpuLoad> found;
  for (auto [mount, path] :
       {std::pair{"/cpu", v1}, {"/cpu,cpuacct", v1}, {"", v2}, {"/unified", v2}}) {
    while (true) {
      const std::string folder = "/sys/fs/cgroup" + (mount + path);
      if (const auto cpus = quota_of(read, folder)) found.push_back({folder, *cpus});
      if (path.empty()) break;
      path.resize(with_ancestors && path.starts_with('/') ? path.rfind('/') : 0);
    }
  }
  return found;
}

int affinity_count() {
  cpu_set_t set;
  CPU_ZERO(&set);
  if (sched_getaffinity(0, sizeof set, &set) == 0) return CPU_COUNT(&set);
  return static_cast<int>(std::thread::hardware_concurrency());
}

}  // namespace

std::optional<double> parse_cpu_max(std::string_view text) {
  const auto space = text.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  return ratio(parse_integer(text.substr(0, space)), parse_integer(text.substr(space + 1)));
}

std::optional<double> parse_cfs_quota(std::string_view quota, std::string_view period) {
  return ratio(parse_integer(quota), parse_integer(period));
}

std::optional<double> cgroup_cpu_limit(const FileReader& read) {
  const auto cgroups = limited_cgroups(read, /*with_ancestors=*/true);
  if (cgroups.empty()) return std::nullopt;
  return std::ranges::min(cgroups, {}, &CpuLoad::cpus).cpus;
}

std::optional<std::string> cgroup_path(const FileReader& read, const std::string& controller) {
  std::istringstream lines(read("/proc/self/cgroup").value_or(""));
  for (std::string line; std::getline(lines, line);) {  // "id:controller,controller:path"
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string names = "," + line.substr(first + 1, second - first - 1) + ",";
    if (names.find("," + controller + ",") != std::string::npos) return line.substr(second + 1);
  }
  return std::nullopt;
}

double number_after(const std::string& key, const std::string& text) {
  std::istringstream words(text);
  double number = 0;
  for (std::string word; words >> word;) {
    if (word == key && words >> number) break;
  }
  return number;
}

CpuLoad read_cpu_load(const FileReader& read) {
  CpuLoad load{.cgroup = {}, .cpus = static_cast<double>(std::thread::hardware_concurrency())};
  if (const auto own = limited_cgroups(read, /*with_ancestors=*/false); !own.empty()) {
    load = own.front();
    const std::string stat = read(load.cgroup + "/cpu.stat").value_or("");
    load.busy_s = number_after("usage_usec", stat) * 1e-6;
    load.system_s = number_after("system_usec", stat) * 1e-6;
    if (load.busy_s > 0) return load;
  }
  std::istringstream words(read("/proc/stat").value_or(""));
  std::array<double, 7> ticks{};
  words.ignore(3);  // "cpu"
  for (double& count : ticks) words >> count;
  const auto [user, nice, system, idle, iowait, irq, softirq] = ticks;
  const auto ticks_per_s = static_cast<double>(::sysconf(_SC_CLK_TCK));
  load.system_s = (system + irq + softirq) / ticks_per_s;
  load.busy_s = (user + nice) / ticks_per_s + load.system_s;
  return load;
}

int cpus_within(int affinity, std::optional<double> limit) {
  int cpus = std::max(affinity, 1);
  if (limit && *limit < cpus) cpus = static_cast<int>(std::ceil(*limit));
  return std::max(cpus, 1);
}

double allowed_cpus() {
  const double affinity = std::max(affinity_count(), 1);
  return std::min(affinity, cgroup_cpu_limit(read_proc_file).value_or(affinity));
}

int usable_cpus() { return cpus_within(affinity_count(), cgroup_cpu_limit(read_proc_file)); }

}  // namespace hyps::engine
