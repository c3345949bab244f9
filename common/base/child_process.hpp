// Starts, awaits and stops other processes.
#pragma once

#include <sys/types.h>

#include <array>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps {

// The variable's value, unless it is unset or empty.
std::string environment(const char* name, const std::string& otherwise = {});
// Searches PATH, unless the name has a slash. Errors: not_found.
Result<std::string> find_program(const std::string& name);

struct Invocation {
  std::vector<std::string> words;       // The program and its arguments. There is no shell.
  std::array<int, 3> streams{0, 1, 2};  // It inherits no other descriptor.
  std::optional<std::vector<std::string>> environment = {};  // NAME=VALUE; by default, ours.
  std::filesystem::path folder = {};
  int niceness = 0;
  bool has_own_group = false;  // Ctrl-C does not reach it.
  bool is_expendable = false;  // The kernel kills it first when memory runs out.
};

// A child is killed when this is destroyed, and when the thread that started it ends.
class ChildProcess {
 public:
  struct Exit {
    int code = -1;  // Unless a signal ended it.
    int signal = 0;
  };

  ChildProcess() = default;
  ChildProcess(ChildProcess&& other) noexcept : pid_(std::exchange(other.pid_, 0)) {}
  ChildProcess& operator=(ChildProcess other) noexcept {
    std::swap(pid_, other.pid_);
    return *this;
  }
  ~ChildProcess() { stop(); }

  // Errors: not_found, io.
  static Result<ChildProcess> start(Invocation invocation);
  // Runs `body` in a copy of this process. If there are other threads, it must not allocate.
  static Result<ChildProcess> fork(const std::function<void()>& body);

  [[nodiscard]] pid_t pid() const { return pid_; }  // It is 0 once its exit has been returned.
  // Returns nothing while it runs, or if there is no process.
  std::optional<Exit> wait(Milliseconds timeout = Milliseconds::max());
  // Sends SIGTERM if there is a grace period, and then SIGKILL.
  Exit stop(Milliseconds grace = {});

 private:
  pid_t pid_ = 0;
};

}  // namespace hyps
