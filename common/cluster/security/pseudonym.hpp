// Pseudonym: what something is called towards those who are not to learn its name. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace hyps::seal {

inline constexpr std::size_t kPseudonymBytes = 1 + 24;

// "x" and 24 hex digits: always the same for a key, and nobody without it finds the name, or
// whether it is one that he guesses.
std::string pseudonym(std::string_view key, std::string_view name);
bool is_pseudonym(std::string_view text);

// A key for it; from the system's random numbers.
std::string new_key();

}  // namespace hyps::seal
