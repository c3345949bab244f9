// Removes a temporary file or folder if a signal ends the program, as with Ctrl-C.
#pragma once

#include <string>

namespace hyps::cli {

// A command that handles a signal itself runs its destructors, so this leaves that signal alone.
// REQUIRES: one thread creates these, and destroys them in reverse order.
class SignalCleanup {
 public:
  explicit SignalCleanup(std::string absolute_path);
  ~SignalCleanup();
  SignalCleanup(const SignalCleanup&) = delete;
  SignalCleanup& operator=(const SignalCleanup&) = delete;

 private:
  static void on_signal(int signal);

  const std::string path_;
  const int process_;  // A forked child inherits the handler.
  const SignalCleanup* const outer_;
};

}  // namespace hyps::cli
