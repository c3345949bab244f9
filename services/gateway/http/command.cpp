#include "services/gateway/http/command.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "common/base/priority.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxOutputBytes = 2000;

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  return pointers;
}

pid_t spawn_command(HypsCommand& command, int input, int output) {
  const auto arguments = pointers_to(command.arguments);
  const auto environment = pointers_to(command.environment);
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid != 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent || ::chdir(command.folder.c_str()) != 0) ::_exit(1);
  lower_priority(kInferenceNiceness);
  // If a model exhausts the memory, the kernel should kill this process rather than a service.
  [[maybe_unused]] const auto written =
      ::write(::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC), "1000", 4);
  ::dup2(input, STDIN_FILENO);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  ::closefrom(3);
  ::execve(arguments[0], arguments.data(), environment.data());
  ::_exit(1);
}

// Keeps the end of the output, where the error is. Returns false if it had to give up.
bool read_output(int fd, Milliseconds timeout, std::string& output) {
  const Milliseconds deadline = runtime::now().steady + timeout;
  while (runtime::now().steady < deadline && !runtime::stop_requested()) {
    pollfd pipe{fd, POLLIN, 0};
    if (::poll(&pipe, 1, 100) <= 0) continue;
    std::array<char, kMaxOutputBytes> bytes;
    const ssize_t count = ::read(fd, bytes.data(), bytes.size());
    if (count <= 0) return true;
    output.append(bytes.data(), static_cast<std::size_t>(count));
    if (output.size() > kMaxOutputBytes) output.erase(0, output.size() - kMaxOutputBytes);
  }
  return false;
}

// The exit codes are those of `hyps --help`.
ErrorKind kind_of_exit_code(int code) {
  switch (code) {
    case 3:
      return ErrorKind::not_found;
    case 5:
      return ErrorKind::disconnected;
    case 6:
      return ErrorKind::overloaded;
    case 7:
      return ErrorKind::io;
    default:
      return ErrorKind::invalid;
  }
}

}  // namespace

Result<std::string> run_hyps(HypsCommand command) {
  std::error_code ignored;
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("hyps");
  if (::access(program.c_str(), X_OK) != 0) {
    return Error{ErrorKind::io, "the program hyps is missing; install it beside hyps-gateway"};
  }
  command.arguments.insert(command.arguments.begin(), program);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  if (const char* path = std::getenv("LD_LIBRARY_PATH")) {
    // A relative or empty entry would load libraries from the uploaded files.
    auto folders = split(path, ':');
    std::erase_if(folders, [](const std::string& folder) {
      return !folder.starts_with('/') || folder.find(';') != std::string::npos;
    });
    command.environment.push_back(fmt::format("LD_LIBRARY_PATH={}", fmt::join(folders, ":")));
  }
  // Without it, the command would read further brokers from /tmp, which anyone can write.
  command.environment.emplace_back("HOME=/nonexistent");

  const int input = ::memfd_create("input", MFD_CLOEXEC);
  std::array pipe{-1, -1};
  const bool is_ready =
      ::pwrite(input, command.input.data(), command.input.size(), 0) == std::ssize(command.input) &&
      ::pipe2(pipe.data(), O_CLOEXEC) == 0;
  const pid_t pid = is_ready ? spawn_command(command, input, pipe[1]) : -1;
  ::close(input);
  ::close(pipe[1]);
  std::string output;
  const bool has_ended = pid > 0 && read_output(pipe[0], command.timeout, output);
  ::close(pipe[0]);
  if (pid < 0) return Error{ErrorKind::io, "the gateway is out of memory, processes or files"};
  if (!has_ended) ::kill(pid, SIGKILL);
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }

  if (status == 0) return output;
  if (WIFEXITED(status)) return Error{kind_of_exit_code(WEXITSTATUS(status)), output};
  return Error{ErrorKind::io,
               fmt::format("the command {}; run it on a PC instead",
                           has_ended ? "was killed, probably for lack of memory on the gateway"
                                     : "did not finish in time, and may have taken effect")};
}

}  // namespace hyps::gateway
