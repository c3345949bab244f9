// Resident bands: without durability, a band stays on the worker that needs it next, and never
// reaches the hub (README.md, "Resident bands").
#pragma once

#include <set>
#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The outputs that the worker should keep instead of sending them.
std::set<std::string> resident_outputs(const State& s, const Job& job, std::size_t index,
                                       const Worker& worker);

bool has_resident_inputs(const Job& job, const partition::Partition& partition);
bool has_resident_outputs(const Job& job, const partition::Partition& partition);

}  // namespace hyps::hub
