// A job's timeline as a trace in Chrome's event format, which ui.perfetto.dev and chrome://tracing
// show. Pure.
#pragma once

#include <nlohmann/json.hpp>

namespace hyps::cli {

// `job`: the hub's reply to the query "job" (API.md).
nlohmann::json trace_of(const nlohmann::json& job);

}  // namespace hyps::cli
