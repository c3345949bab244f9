// Text in an HTTP header.
#pragma once

#include <string>
#include <string_view>

namespace hyps::webhook {

// Returns printable ASCII. Text that a server would read as another is encoded as in RFC 2047.
std::string header_text(std::string_view text);

}  // namespace hyps::webhook
