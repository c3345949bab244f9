// The groups of labels whose objects move by themselves.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace hyps {

// It replaces the label in the counts of a day that has too many different crossings.
inline constexpr const char* kOtherCrossings = "(other)";

enum class Group : std::uint8_t { none, person, vehicle, animal };

// A group's own name belongs to it. Case does not matter.
Group group_of(const std::string& label);
// Returns `none` unless this is "person", "vehicle" or "animal".
Group group_named(const std::string& name);

// It is empty for `none`.
std::string name_of(Group group);

// The names by which users can choose a label, in lower case: its own, and that of its group.
std::set<std::string> names_for(const std::string& label);
// Whether one of these lower-case names chooses the label.
bool is_chosen_by(const std::set<std::string>& names, const std::string& label);
// Replaces each group by its members among the labels, unless a label has the group's name.
std::vector<std::string> expand_groups(const std::vector<std::string>& names,
                                       const std::vector<std::string>& labels);

}  // namespace hyps
