// Gives a starting Mosquitto the hub's empty input session, so that it keeps images before the hub
// has connected (README.md, "The hub's session").
#pragma once

#include <string>
#include <vector>

namespace hyps::gateway {

// Returns the settings to add to the broker's `lines`, or none if those do not suit such a session.
// They name a database in this process's memory, which survives exec().
std::string input_session_settings(const std::vector<std::string>& lines);

}  // namespace hyps::gateway
