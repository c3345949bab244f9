// The layout of `hyps --help`, and an example for each command.
#pragma once

#include "common/base/arguments/arguments.hpp"

namespace hyps::cli {

// REQUIRES: all commands have been added.
void arrange_help(const Arguments& hyps);

}  // namespace hyps::cli
