#include "common/vision/types/groups.hpp"

#include <algorithm>
#include <array>

#include "common/base/text.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps {

Group group_named(const std::string& name) {
  if (name == "person") return Group::person;
  if (name == "vehicle") return Group::vehicle;
  return name == "animal" ? Group::animal : Group::none;
}

Group group_of(const std::string& label) {
  static const auto kGroups = [] {
    std::map<std::string, Group> groups;
    for (const auto& [group, names] :
         {std::pair{Group::person, "person,people,pedestrian"},
          {Group::vehicle, "vehicle,bicycle,car,motorcycle,motorbike,bus,truck,van"},
          {Group::animal,
           "animal,bird,cat,dog,horse,sheep,cow,elephant,bear,zebra,giraffe,deer,fox"}}) {
      for (const std::string& name : split(names, ',')) groups[name] = group;
    }
    return groups;
  }();
  for (const std::string& name : names_in(lower_case(label))) {
    if (const auto found = kGroups.find(name); found != kGroups.end()) return found->second;
  }
  return Group::none;
}

std::string name_of(Group group) {
  return std::array{"", "person", "vehicle", "animal"}.at(static_cast<std::size_t>(group));
}

std::set<std::string> names_for(const std::string& label) {
  std::set<std::string> names = names_in(lower_case(label));
  if (const Group group = group_of(label); group != Group::none) names.insert(name_of(group));
  return names;
}

bool is_chosen_by(const std::set<std::string>& names, const std::string& label) {
  return std::ranges::any_of(names_for(label),
                             [&](const auto& name) { return names.contains(name); });
}

std::vector<std::string> expand_groups(const std::vector<std::string>& names,
                                       const std::vector<std::string>& labels) {
  std::vector<std::string> expanded;
  for (const std::string& name : names) {
    const Group group = std::ranges::count(labels, name) > 0 ? Group::none : group_named(name);
    const std::size_t before = expanded.size();
    for (const std::string& label : labels) {
      if (group != Group::none && group_of(label) == group) expanded.push_back(label);
    }
    if (expanded.size() == before) expanded.push_back(name);
  }
  return expanded;
}

}  // namespace hyps
