// Text files as people and Windows save them.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace hyps {

// Returns UTF-8 without a byte order mark, whose lines end with "\n". The bytes must be UTF-8, or
// UTF-16 with a mark. Other encodings cannot be told apart, so they are invalid.
Result<std::string> plain_text(std::string_view bytes);

// Reads up to `limit` bytes; a larger file is an error, and so is one that is no text.
Result<std::string> read_text_file(const std::filesystem::path& path, std::size_t limit);

std::string lower_case(std::string_view text);  // A to Z alone

// What is between the separators; nothing for two of them beside each other.
std::vector<std::string> split(const std::string& text, char separator);

}  // namespace hyps
