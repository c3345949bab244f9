#include "common/vision/tracking/groups.hpp"

#include "common/base/text.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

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

}  // namespace hyps::tracking
