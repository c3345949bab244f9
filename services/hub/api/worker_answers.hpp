// What people are told of workers, and of what was voted on them (API.md).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

nlohmann::json worker_json(const State& s, const Worker& worker);
// What was voted last, newest first, and what it made of everybody's name.
nlohmann::json votes_json(const State& s);

}  // namespace hyps::hub
