// Finds models that load but would fail every job.
#pragma once

#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Runs preprocessing, inference and postprocessing once in this process, on a generated input. A
// large model runs in partitions, so that it needs little memory.
Status smoke_test(const Model& model);

}  // namespace hyps::cli
