// Repairs YAML that was copied from a web page.
#pragma once

#include <string>
#include <string_view>

namespace hyps {

// Replaces non-breaking spaces where YAML's syntax needs plain ones: in the indentation, after a
// key's colon, and between the items of a list. Those within a value are kept.
std::string with_plain_spaces(std::string_view yaml);

}  // namespace hyps
