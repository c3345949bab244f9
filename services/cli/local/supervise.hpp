// Children, watched until this process is told to stop.
#pragma once

#include "services/cli/local/children.hpp"
#include "services/cli/local/cluster_note.hpp"

namespace hyps::cli {

// From then on SIGUSR1 (`hyps chaos` sends it) has supervise() start again who is dead.
void install_revive_handler();

// Tells who dies, starts again who should be, and keeps `note` true.
void supervise(Children& children, ClusterNote& note);

}  // namespace hyps::cli
