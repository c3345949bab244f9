// Lets the settings of a zone, line or mask follow it to another name. Pure.
#pragma once

#include "common/api/settings/camera.hpp"

namespace hyps {

// This key of a camera's patch holds Renames::lines. The hub moves their counts, and does not store
// it.
inline constexpr const char* kRenamedLines = "renamed_lines";

using NewNames = std::map<std::string, std::string>;  // By old name.
struct Renames {
  NewNames zones = {};
  NewNames lines = {};
  NewNames masks = {};
};

// A shape counts as renamed if its name is gone, and a new name has the same points.
Renames renames_between(const Camera& before, const Camera& after);

// Returns `before` with the zones, lines and masks of `shapes`. Errors: invalid, if `renames` names
// a shape that does not exist, or gives two the same name.
Result<Camera> with_shapes(const Camera& before, const Camera& shapes, const Renames& renames);

}  // namespace hyps
