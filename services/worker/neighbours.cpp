#include "services/worker/neighbours.hpp"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "common/base/proc_file.hpp"

namespace hyps::worker {

namespace {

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
                 (user + system) / static_cast<double>(::sysconf(_SC_CLK_TCK))};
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
  const engine::CpuLoad load = engine::read_cpu_load(system_.read);
  const bool has_quota = !load.cgroup.empty();
  std::map<int, double> taken_s;
  double ours_s = 0;
  double others_s = 0;
  double programs = 0;
  for (const int id : has_quota
                          ? numbers_in(system_.read(load.cgroup + "/cgroup.procs").value_or(""))
                          : system_.processes()) {
    const auto process = process_of(system_.read, id);
    if (!process) continue;
    taken_s[id] = process->taken_s;
    const auto before = before_s_.find(id);
    const double news_s = process->taken_s - (before == before_s_.end() ? 0 : before->second);
    (process->is_ours ? ours_s : others_s) += std::max(0.0, news_s);
    if (!process->is_ours && process->wants_to_run) ++programs;
  }
  // Containers do not see each other's processes, but what they take of the machine.
  if (!has_quota) others_s = std::max(0.0, load.busy_s - before_.busy_s - ours_s);
  const double since_s = now_s - looked_s_;
  const bool is_first = looked_s_ < 0 || since_s <= 0 || load.cgroup != before_.cgroup;
  before_s_ = std::move(taken_s);
  before_ = load;
  looked_s_ = now_s;
  if (is_first) return {};
  return {others_s / since_s, programs, load.cpus};
}

double slowdown_by(const Neighbours::Busy& others, double cores) {
  if (others.of <= 0 || cores <= 0) return 1;
  const double threads = std::ceil(cores);
  const double share = others.of * threads / (threads + others.programs);
  return cores / std::min(cores, std::max(others.of - others.cores, share));
}

}  // namespace hyps::worker
