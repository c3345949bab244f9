// The groups of labels whose objects move by themselves.
#pragma once

#include <cstdint>
#include <string>

namespace hyps::tracking {

enum class Group : std::uint8_t { none, person, vehicle, animal };

// A group's own name belongs to it. Case does not matter.
Group group_of(const std::string& label);
// Returns `none` unless this is "person", "vehicle" or "animal".
Group group_named(const std::string& name);

}  // namespace hyps::tracking
