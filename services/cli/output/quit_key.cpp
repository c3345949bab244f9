#include "services/cli/output/quit_key.hpp"

#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <thread>

namespace hyps::cli {
namespace {

termios original_mode{};
volatile std::sig_atomic_t has_original_mode = 0;

// The kernel stops a background process that changes or reads its terminal.
bool is_in_foreground() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

void set_terminal_mode(const termios& mode) {
  if (has_original_mode != 0 && is_in_foreground()) ::tcsetattr(STDIN_FILENO, TCSANOW, &mode);
}

void restore_terminal() { set_terminal_mode(original_mode); }

void read_single_keys(int /*signal*/) {
  termios mode = original_mode;
  mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  mode.c_cc[VMIN] = 1;
  mode.c_cc[VTIME] = 0;
  set_terminal_mode(mode);
}

void quit_now(int /*signal*/) {
  restore_terminal();
  [[maybe_unused]] const auto written = ::write(STDOUT_FILENO, "\n", 1);
  ::_exit(EXIT_SUCCESS);
}

void restore_and_raise(int signal) {
  restore_terminal();
  (void)std::signal(signal, SIG_DFL);
  (void)std::raise(signal);
}

void await_quit_key() {
  while (true) {
    char key = 0;
    const auto count = ::read(STDIN_FILENO, &key, 1);
    if (count == 0 || (count < 0 && errno != EINTR)) return;
    if (key == 'q' || key == 'Q') quit_now(SIGINT);
  }
}

}  // namespace

bool quit_on_key() {
  (void)std::signal(SIGINT, quit_now);
  if (!is_in_foreground() || ::tcgetattr(STDIN_FILENO, &original_mode) != 0) return false;
  has_original_mode = 1;
  (void)std::atexit(restore_terminal);
  for (const int signal : {SIGTERM, SIGQUIT}) (void)std::signal(signal, restore_and_raise);
  (void)std::signal(SIGCONT, read_single_keys);  // The shell resets the mode after Ctrl-Z.
  read_single_keys(SIGCONT);
  std::thread(await_quit_key).detach();
  return true;
}

}  // namespace hyps::cli
