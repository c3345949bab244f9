#include "common/base/child_process.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <thread>

#include "common/base/priority.hpp"
#include "common/base/text.hpp"

namespace hyps {
namespace {

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  return pointers;
}

bool write_text(int descriptor, std::string_view text) {
  return ::write(descriptor, text.data(), text.size()) == std::ssize(text);
}

}  // namespace

std::string environment(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no thread changes it.
  return value == nullptr || *value == '\0' ? otherwise : value;
}

Result<std::string> find_program(const std::string& name) {
  for (const std::string& folder : split(environment("PATH", "/usr/bin:/bin"), ':')) {
    const std::filesystem::path program = std::filesystem::path(folder) / name;
    if (::access(program.c_str(), X_OK) == 0) return program.string();
  }
  return Error{ErrorKind::not_found, "there is no program '" + name + "' here"};
}

Result<ChildProcess> ChildProcess::fork(const std::function<void()>& body) {
  const pid_t parent = ::getpid();
  ChildProcess child;
  child.pid_ = ::fork();
  if (child.pid_ > 0) return child;
  if (std::exchange(child.pid_, 0) < 0) {
    return Error{ErrorKind::io, "the system is out of memory or processes"};
  }
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() == parent) body();
  ::_exit(127);
}

Result<ChildProcess> ChildProcess::start(Invocation invocation) {
  const std::string& name = invocation.words.at(0);
  HYPS_TRY(const std::string program, name.find('/') == name.npos ? find_program(name) : name);
  const std::string failure = "cannot execute " + program + "\n";
  if (std::ranges::min(invocation.streams) < 0) {
    return Error{ErrorKind::io, "cannot open the input or output of " + name};
  }
  const auto arguments = pointers_to(invocation.words);
  const auto variables =
      invocation.environment ? pointers_to(*invocation.environment) : std::vector<char*>();
  auto child = fork([&] {
    if (!invocation.folder.empty() && ::chdir(invocation.folder.c_str()) != 0) return;
    if (invocation.has_own_group) ::setpgid(0, 0);
    if (invocation.is_expendable) write_text(::open("/proc/self/oom_score_adj", O_WRONLY), "1000");
    lower_priority(invocation.niceness);
    for (std::size_t i = 0; i < 3; ++i) ::dup2(invocation.streams[i], static_cast<int>(i));
    ::closefrom(3);  // Paho's sockets would stay open.
    ::execve(program.c_str(), arguments.data(), variables.empty() ? environ : variables.data());
    write_text(STDERR_FILENO, failure);
  });
  if (!child) return child.error().about("cannot start " + name);
  return child;
}

std::optional<ChildProcess::Exit> ChildProcess::wait(Milliseconds timeout) {
  constexpr Milliseconds kStep{2};
  const int options = timeout == Milliseconds::max() ? 0 : WNOHANG;
  for (Milliseconds waited{0}; pid_ != 0; waited += kStep) {
    int status = 0;
    if (const pid_t ended = ::waitpid(pid_, &status, options);
        ended > 0 || (ended < 0 && errno != EINTR)) {
      pid_ = 0;
      return WIFEXITED(status) ? Exit{WEXITSTATUS(status)} : Exit{.signal = WTERMSIG(status)};
    }
    if (waited >= timeout) break;
    std::this_thread::sleep_for(kStep);
  }
  return std::nullopt;
}

ChildProcess::Exit ChildProcess::stop(Milliseconds grace) {
  if (pid_ == 0) return {};
  if (grace.count() > 0) ::kill(pid_, SIGTERM);
  if (const auto exit = wait(grace)) return *exit;
  ::kill(pid_, SIGKILL);  // This does not change the status of a process that is exiting.
  return wait().value_or(Exit());
}

}  // namespace hyps
