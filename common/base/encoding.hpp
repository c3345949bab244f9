// Writes bytes as hexadecimal or base64 text, and reads them again.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace hyps {

// The digits are in lower case.
std::string to_hex(std::string_view bytes);
std::string to_hex(std::span<const unsigned char> bytes);
// Returns an empty string if the text is malformed.
std::string from_hex(std::string_view text);

std::string to_base64(std::string_view bytes);
// Accepts the standard and the URL-safe alphabet, line breaks, and missing padding. Returns an
// empty string if the text is malformed.
std::string from_base64(std::string_view text);

}  // namespace hyps
