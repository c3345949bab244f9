// Lets the key q end a command that only shows something.
#pragma once

namespace hyps::cli {

// From now on, q and Ctrl-C end the process with exit code 0, even while it waits for the hub.
// Typed keys are not echoed, and the terminal's mode is restored when the process ends.
// Returns whether q works, which needs a terminal on standard input and a foreground process.
// REQUIRES: it is called only once.
bool quit_on_key();

}  // namespace hyps::cli
