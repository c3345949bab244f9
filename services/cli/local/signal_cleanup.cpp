#include "services/cli/local/signal_cleanup.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <utility>

namespace hyps::cli {
namespace {

std::atomic<const SignalCleanup*> innermost_cleanup{nullptr};

}  // namespace

SignalCleanup::SignalCleanup(std::string absolute_path)
    : path_(std::move(absolute_path)), process_(::getpid()), outer_(innermost_cleanup) {
  innermost_cleanup = this;
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) {
    struct sigaction action {};
    if (::sigaction(signal, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = on_signal;
    ::sigfillset(&action.sa_mask);  // A second Ctrl-C must not stop the removal.
    ::sigaction(signal, &action, nullptr);
  }
}

SignalCleanup::~SignalCleanup() { innermost_cleanup = outer_; }

// A handler must not allocate memory, so another program walks the folder.
void SignalCleanup::on_signal(int signal) {
  for (const SignalCleanup* one = innermost_cleanup; one != nullptr && one->process_ == ::getpid();
       one = one->outer_) {
    const pid_t child = ::_Fork();
    if (child == 0) ::_exit(::execl("/bin/rm", "rm", "-rf", "--", one->path_.c_str(), nullptr));
    if (child > 0) ::waitpid(child, nullptr, 0);
  }
  (void)std::signal(signal, SIG_DFL);
  (void)std::raise(signal);
}

}  // namespace hyps::cli
