// Finds what a mistyped word on a command line was meant to be.
#pragma once

#include <string>
#include <vector>

#include "common/base/arguments/grammar.hpp"

namespace hyps {

// Turns "worker" into "workers", and "workers" into "worker".
std::string singular_or_plural(const std::string& word);

// Returns a sentence such as " Did you mean `a` or `b`?" with the candidates that are nearest to
// `typed`, or "" if none is near. Only the last word of a candidate is compared.
std::string suggestion_for(const std::string& typed, const std::vector<std::string>& candidates);

// The error for a value that is none of the choices.
std::string unknown_choice_text(const std::string& typed, const std::vector<std::string>& choices);

// The error for a word that is none of the commands of `verb`, whose own words are `path`. It also
// suggests commands further down, such as `hyps chaos kill` for `hyps kill`.
std::string unknown_command_text(const Grammar& verb, const std::string& path,
                                 const std::string& typed);

}  // namespace hyps
