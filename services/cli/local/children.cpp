#include "services/cli/local/children.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <fstream>

namespace hyps::cli {

namespace {

constexpr Milliseconds kRestartDelay{200};
constexpr Milliseconds kStopPatience{5000};

std::string describe(const ChildProcess::Exit& exit) {
  if (exit.signal == 0) return fmt::format("exit code {}", exit.code);
  return fmt::format("signal {} ({})", exit.signal, ::sigdescr_np(exit.signal));
}

// The last lines of a file that may be long.
std::string end_of(const std::filesystem::path& file) {
  constexpr std::size_t kLines = 5;
  constexpr std::streamoff kBytes = 4096;
  std::ifstream in(file, std::ios::binary);
  in.seekg(0, std::ios::end);
  const std::streamoff size = in.tellg();
  in.seekg(std::max<std::streamoff>(0, size - kBytes));
  std::deque<std::string> lines;
  for (std::string line; std::getline(in, line);) {
    lines.push_back("  " + line + "\n");
    if (lines.size() > kLines) lines.pop_front();
  }
  std::string text;
  for (const std::string& line : lines) text += line;
  return text;
}

}  // namespace

std::filesystem::path Children::log_of(const std::string& name) const {
  return logs_ / (name + ".log");
}

std::string Children::last_words_of(const std::string& name) const { return end_of(log_of(name)); }

Status Children::start(const std::string& name, std::vector<std::string> command, bool restart) {
  children_.push_back({name, std::move(command), restart});
  return spawn(children_.back());
}

Status Children::spawn(Child& child) {
  const auto log = Descriptor::for_writing(log_of(child.name), O_APPEND, 0644);
  const int output = log.number() < 0 ? 2 : log.number();
  // A group of its own: Ctrl-C is for the parent, who ends the children in order.
  HYPS_TRY(child.process,
           ChildProcess::start(
               {.words = child.command, .streams = {0, output, output}, .has_own_group = true}));
  return {};
}

std::vector<Children::Death> Children::reap(Milliseconds now) {
  std::vector<Death> deaths;
  for (Child& child : children_) {
    if (const auto exit = child.process.wait(Milliseconds(0))) {
      const bool was_killed = exit->signal == SIGKILL || exit->signal == SIGTERM;
      child.restart_at = now + kRestartDelay;
      deaths.push_back({child.name, describe(*exit), child.restart,
                        was_killed ? "" : last_words_of(child.name)});
    }
    if (child.process.pid() == 0 && child.restart && now >= child.restart_at &&
        !spawn(child).ok()) {
      child.restart_at = now + kRestartDelay;
    }
  }
  return deaths;
}

void Children::revive() {
  for (Child& child : children_) {
    if (child.process.pid() == 0) (void)spawn(child);
  }
}

void Children::stop_all() {
  for (auto child = children_.rbegin(); child != children_.rend(); ++child) {
    child->process.stop(kStopPatience);
  }
}

std::map<std::string, pid_t> Children::pids() const {
  std::map<std::string, pid_t> pids;
  for (const Child& child : children_) pids[child.name] = child.process.pid();
  return pids;
}

pid_t Children::pid_of(const std::string& name) const {
  const auto found = std::find_if(children_.begin(), children_.end(),
                                  [&](const Child& child) { return child.name == name; });
  return found == children_.end() ? 0 : found->process.pid();
}

}  // namespace hyps::cli
