#include "services/cli/local/supervise.hpp"

#include <fmt/format.h>
#include <signal.h>

#include <atomic>
#include <cstdio>
#include <thread>

#include "common/cluster/runtime/process.hpp"

namespace hyps::cli {

namespace {

std::atomic<bool> revive_requested{false};

}  // namespace

void install_revive_handler() {
  struct sigaction action {};
  action.sa_handler = [](int) { revive_requested = true; };
  action.sa_flags = SA_RESTART;
  ::sigaction(SIGUSR1, &action, nullptr);
}

void supervise(Children& children, ClusterNote& note) {
  while (!runtime::stop_requested().load()) {
    if (revive_requested.exchange(false)) children.revive();
    for (const auto& death : children.reap(runtime::now().steady)) {
      fmt::print("{} is gone: {}{}\n{}", death.name, death.how,
                 death.restarting ? "; starting it again" : "", death.last_words);
      (void)std::fflush(stdout);
    }
    note.update(children.pids());
    std::this_thread::sleep_for(Milliseconds(20));
  }
}

}  // namespace hyps::cli
