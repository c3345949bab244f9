// Checks and cleans the names in a plan.
#pragma once

#include <string>

namespace hyps::partition {

// Names end up in JSON, tables and pictures: 1 to 1024 bytes of UTF-8 without control characters.
bool is_printable(const std::string& text);
// The text, with every byte that is not ASCII or a control character as "?" where it is not that.
std::string made_printable(const std::string& text);

}  // namespace hyps::partition
