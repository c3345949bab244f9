// Validates and measures UTF-8.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace hyps {

// Removes the first character from `text`, and returns it. If that is not valid UTF-8, such as a
// surrogate or an overlong form, it removes one byte and returns nothing. REQUIRES: !text.empty().
std::optional<char32_t> take_code_point(std::string_view& text);

// Returns the number of bytes before the first invalid character, or the size of a valid text.
std::size_t valid_utf8_length(std::string_view text);

// Returns the columns that `text` takes on a terminal. A Chinese character takes two, a combining
// accent none, and an invalid byte one.
std::size_t displayed_width(std::string_view text);

// Returns the longest start of `text` that fits into so many columns.
std::string_view cut_to_width(std::string_view text, std::size_t columns);

}  // namespace hyps
