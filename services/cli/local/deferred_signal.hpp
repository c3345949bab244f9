// Delays SIGINT and SIGTERM until the end of a scope, so that a command can complete its output.
#pragma once

#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>

namespace hyps::cli {

class DeferredSignal {
 public:
  DeferredSignal() {
    struct sigaction action {};
    action.sa_handler = [](int signal) {
      arrived() = signal;
      ::alarm(kGraceSeconds);  // A blocked read or write must not keep the command alive.
    };
    action.sa_flags = SA_RESTART;
    for (auto& [signal, previous] : handlers_) {
      ::sigaction(signal, nullptr, &previous);
      if (previous.sa_handler != SIG_IGN) ::sigaction(signal, &action, nullptr);
    }
  }
  ~DeferredSignal() {
    for (const auto& [signal, previous] : handlers_) ::sigaction(signal, &previous, nullptr);
    if (has_arrived()) (void)std::raise(arrived());
  }
  DeferredSignal(const DeferredSignal&) = delete;
  DeferredSignal& operator=(const DeferredSignal&) = delete;

  static bool has_arrived() { return arrived() != 0; }

 private:
  static constexpr unsigned kGraceSeconds = 10;
  static std::atomic<int>& arrived() {
    static std::atomic<int> signal{0};
    return signal;
  }

  std::array<std::pair<int, struct sigaction>, 2> handlers_{{{SIGINT, {}}, {SIGTERM, {}}}};
};

}  // namespace hyps::cli
