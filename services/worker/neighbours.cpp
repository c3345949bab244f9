#include "services/worker/neighbours.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>

#include "common/base/proc_file.hpp"

namespace hyps::worker {

namespace {

struct Group {
  std::string processes;  // file
  double cores = 0;
};

std::optional<Group> limited_group(const engine::FileReader& read, const std::string& folder) {
  const auto v2 = read(folder + "/cpu.max");
  const auto quota = read(folder + "/cpu.cfs_quota_us");
  const auto period = read(folder + "/cpu.cfs_period_us");
  const auto cores = v2                ? engine::parse_cpu_max(*v2)
                     : quota && period ? engine::parse_cfs_quota(*quota, *period)
                                       : std::nullopt;
  if (!cores) return std::nullopt;
  return Group{folder + "/cgroup.procs", *cores};
}

// The worker's own, where it is limited. In a container the mounted root is that group.
std::optional<Group> own_group(const engine::FileReader& read) {
  std::istringstream lines(read("/proc/self/cgroup").value_or(""));
  for (std::string line; std::getline(lines, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string names = "," + line.substr(first + 1, second - first - 1) + ",";
    if (names != ",," && names.find(",cpu,") == std::string::npos) continue;
    for (const char* mount : {"/sys/fs/cgroup/cpu", "/sys/fs/cgroup"}) {
      for (const std::string& path : {line.substr(second + 1), std::string()}) {
        if (auto group = limited_group(read, mount + path)) return group;
      }
    }
  }
  return std::nullopt;
}

double ticks_per_s() { return static_cast<double>(::sysconf(_SC_CLK_TCK)); }

// The first line of /proc/stat: user, nice, system, idle, waiting, interrupts, soft ones.
double machine_s(const engine::FileReader& read) {
  std::istringstream words(read("/proc/stat").value_or(""));
  std::string cpu;
  std::array<double, 7> ticks{};
  words >> cpu;
  for (double& of_kind : ticks) words >> of_kind;
  return (ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6]) / ticks_per_s();
}

struct Process {
  bool is_ours = false;  // of the cluster
  bool wants_to_run = false;
  double taken_s = 0;
};

// /proc/N/stat: "N (its name) state", then numbers, the 11th and 12th of them its ticks.
std::optional<Process> process_of(const engine::FileReader& read, int id) {
  const std::string text = read("/proc/" + std::to_string(id) + "/stat").value_or("");
  const std::size_t begin = text.find('(');
  const std::size_t end = text.rfind(')');
  if (begin == std::string::npos || end == std::string::npos || end < begin) return std::nullopt;
  const std::string name = text.substr(begin + 1, end - begin - 1);
  std::istringstream words(text.substr(end + 1));
  std::string state;
  words >> state;
  std::string word;
  for (int i = 0; i < 10; ++i) words >> word;
  double user = 0;
  double system = 0;
  if (!(words >> user >> system)) return std::nullopt;
  return Process{name.starts_with("hyps") || name == "mosquitto", state == "R",
                 (user + system) / ticks_per_s()};
}

std::vector<int> numbers_in(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<int>(words), {}};
}

}  // namespace

System this_system() {
  const auto processes = [] {
    std::vector<int> ids;
    std::error_code error;
    for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
         entry.increment(error)) {
      const std::string name = entry->path().filename().string();
      int id = 0;
      const auto parsed = std::from_chars(name.data(), name.data() + name.size(), id);
      if (parsed.ec == std::errc() && parsed.ptr == name.data() + name.size()) ids.push_back(id);
    }
    return ids;
  };
  return {read_proc_file, processes};
}

Neighbours::Neighbours(System system) : system_(std::move(system)) {}

Neighbours::Busy Neighbours::look(double now_s) {
  const auto group = own_group(system_.read);
  std::map<int, double> taken_s;
  double ours_s = 0;
  double others_s = 0;
  double programs = 0;
  for (const int id :
       group ? numbers_in(system_.read(group->processes).value_or("")) : system_.processes()) {
    const auto process = process_of(system_.read, id);
    if (!process) continue;
    taken_s[id] = process->taken_s;
    const auto before = before_s_.find(id);
    const double news_s = process->taken_s - (before == before_s_.end() ? 0 : before->second);
    (process->is_ours ? ours_s : others_s) += std::max(0.0, news_s);
    if (!process->is_ours && process->wants_to_run) ++programs;
  }
  const double all_s = machine_s(system_.read);
  // Containers do not see each other's processes, but what they take of the machine.
  if (!group) others_s = std::max(0.0, all_s - machine_before_s_ - ours_s);
  const double since_s = now_s - looked_s_;
  const bool is_first = looked_s_ < 0 || since_s <= 0;
  before_s_ = std::move(taken_s);
  machine_before_s_ = all_s;
  looked_s_ = now_s;
  if (is_first) return {};
  return {others_s / since_s, programs, group ? group->cores : std::thread::hardware_concurrency()};
}

double slowdown_by(const Neighbours::Busy& others, double cores) {
  if (others.of <= 0 || cores <= 0) return 1;
  const double threads = std::ceil(cores);
  const double share = others.of * threads / (threads + others.programs);
  return cores / std::min(cores, std::max(others.of - others.cores, share));
}

}  // namespace hyps::worker
