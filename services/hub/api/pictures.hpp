// Pictures that were answered last, for people to look at: where the operator allows it
// (`show_pictures`).
#pragma once

#include "services/hub/api/client_records.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The last job of each model and source whose picture is kept, newest first.
void answer_of_pictures(const State& s, const ClientRecords& records, const Question& question,
                        const Replier& reply);
// A job's picture, small, with its classes or boxes. One at a time is made.
void answer_of_picture(const State& s, Io& io, const Question& question, const Replier& reply);

}  // namespace hyps::hub
