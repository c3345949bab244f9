// The queries `checkpoints`, `checkpoint` and `channels` (docs/API.md).
#pragma once

#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

void list_checkpoints(const State& s, Io& io, const Question& question, const Replier& reply);
// The name is JOB/TENSOR. Only operators get the data.
void answer_of_checkpoint(const State& s, Io& io, const Question& question, const Replier& reply);

}  // namespace hyps::hub
