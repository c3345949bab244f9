// Reads the YAML keys of a layout. layout.hpp declares how they are written.
#pragma once

#include "common/vision/answer/layout.hpp"
#include "common/vision/image/yaml.hpp"

namespace hyps::answer {

// Leaves the choices that `root` does not state unchanged.
Status read_layout(const YAML::Node& root, Layout& layout);
Result<int> read_count(const char* key, const YAML::Node& node, int limit);  // From 1 to `limit`.

const char* to_string(BoxCoding box);

// The YAML line for a layout with one choice, in quotes, as messages give it.
std::string quoted_key(const Layout& layout);

}  // namespace hyps::answer
