// Finds models that load but would fail every job.
#pragma once

#include "common/plan/partition/plan.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Runs preprocessing, inference and postprocessing once in this process, on a generated input. A
// large model runs in partitions, so that it needs little memory.
Status smoke_test(const Model& model);

// A plan whose partitions need little memory, for running them one after another.
Result<partition::Plan> frugal_plan(const cnn::Graph& graph);

}  // namespace hyps::cli
