#include "common/api/settings/renaming.hpp"

#include <fmt/format.h>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps {
namespace {

NewNames names_with_same_points(const auto& before, auto after) {
  NewNames names;
  for (const auto& old : before) {
    if (after.contains(old.first)) continue;
    const auto found = std::ranges::find_if(after, [&](const auto& one) {
      return !before.contains(one.first) && one.second == old.second;
    });
    if (found == after.end()) continue;
    names[old.first] = found->first;
    after.erase(found);
  }
  return names;
}

// Adds the shapes that keep their names, and so lists all that remain.
Result<NewNames> remaining_shapes(const auto& before, const auto& after, NewNames names) {
  std::set<std::string> taken;
  for (const auto& [old_name, name] : names) {
    if (!before.contains(old_name) || !after.contains(name) || !taken.insert(name).second)
      return invalid(printable(fmt::format("'{}' cannot be renamed to '{}'", old_name, name)));
  }
  for (const auto& [name, points] : before) {
    if (after.contains(name) && !taken.contains(name)) names.emplace(name, name);
  }
  return names;
}

void carry_over(const tracking::ShapeTexts& from, const NewNames& names, tracking::ShapeTexts& to) {
  for (const auto& [old_name, name] : names) {
    if (from.contains(old_name)) to[name] = from.at(old_name);
  }
}

}  // namespace

Renames renames_between(const Camera& before, const Camera& after) {
  return {names_with_same_points(before.zones, after.zones),
          names_with_same_points(before.lines, after.lines),
          names_with_same_points(before.masks, after.masks)};
}

Result<Camera> with_shapes(const Camera& before, const Camera& shapes, const Renames& renames) {
  HYPS_TRY(const NewNames zones, remaining_shapes(before.zones, shapes.zones, renames.zones));
  HYPS_TRY(const NewNames lines, remaining_shapes(before.lines, shapes.lines, renames.lines));
  HYPS_TRY(const NewNames masks, remaining_shapes(before.masks, shapes.masks, renames.masks));
  Camera camera = before;
  camera.zones = shapes.zones;
  camera.lines = shapes.lines;
  camera.masks = shapes.masks;
  camera.applies_to = camera.min_stays = camera.directions = {};
  for (const NewNames* names : {&zones, &lines, &masks})
    carry_over(before.applies_to, *names, camera.applies_to);
  carry_over(before.min_stays, zones, camera.min_stays);
  carry_over(before.directions, lines, camera.directions);

  // The name of a removed shape stays, and check() refuses it, because an empty set stands for all.
  std::set<std::string> notified;
  for (const NewNames* names : {&zones, &lines}) {
    for (const auto& [old_name, name] : *names) {
      if (!before.notifications.zones.contains(lower_case(old_name))) continue;
      camera.notifications.zones.erase(lower_case(old_name));
      notified.insert(lower_case(name));
    }
  }
  camera.notifications.zones.merge(notified);
  return camera;
}

}  // namespace hyps
