// A job's timeline as a trace in Chrome's event format, which ui.perfetto.dev and chrome://tracing
// show. Pure.
#pragma once

#include "common/api/replies/replies.hpp"

namespace hyps::cli {

nlohmann::json trace_of(const reply::JobDetails& job);

}  // namespace hyps::cli
