// hyps get counts: sums the crossings of lines by local hour or day.
#pragma once

#include "services/cli/cluster/event_history.hpp"

namespace hyps::cli {

// `by` is "hour" or "day". Without a period, it takes the last week.
Result<int> get_counts(const Cli& cli, Client& client, const EventFilter& filter,
                       const std::string& by);

}  // namespace hyps::cli
