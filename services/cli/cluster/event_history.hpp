// hyps get events: reads the hub's history of camera events.
#pragma once

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

struct EventFilter {
  std::string camera;
  std::string label;  // Several are separated by commas.
  std::string since;  // As parse_period() takes them.
  std::string until;
  bool rejected = false;
  bool operator==(const EventFilter&) const = default;
};

// Prints the events, in the order in which they were stored, and writes their pictures unless
// `folder` is empty.
Result<int> get_events(const Cli& cli, Client& client, const EventFilter& filter,
                       const std::string& folder);

}  // namespace hyps::cli
