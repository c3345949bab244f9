// Breaks a text into lines for a terminal.
#pragma once

#include <cstddef>
#include <string>

namespace hyps {

inline constexpr std::size_t kTerminalColumns = 80;

// Returns `head` followed by the words of `text`. Further lines are indented by the length of
// `head`, and each ends with a newline. Only a word that is too long for any line exceeds `width`.
std::string wrapped(const std::string& head, const std::string& text,
                    std::size_t width = kTerminalColumns);

}  // namespace hyps
