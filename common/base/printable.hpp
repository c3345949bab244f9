// Makes untrusted text safe to print on a terminal.
#pragma once

#include <string>
#include <string_view>

namespace hyps {

// Replaces control characters and invalid UTF-8 with escapes such as \x1b. The characters in `kept`
// are left unchanged. Applying it twice changes nothing more, and one line of JSON keeps its
// values.
std::string printable(std::string_view text, std::string_view kept = {});

}  // namespace hyps
