// Names of classes.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::answer {

inline constexpr int kMaxLabels = 100'000;

// One label a line; "n01440764 tench, Tinca tinca" loses its synset id.
std::vector<std::string> parse_labels(const std::string& text);
// Places lines such as "0  person" or "2: dog" at their numbers, and leaves gaps empty. Returns
// nothing unless every line has a number, and the numbers ascend from 0 or 1.
std::vector<std::string> numbered_labels(const std::vector<std::string>& lines);
// Errors: invalid, if there are names, and not as many as classes.
Status check_labels(const std::vector<std::string>& labels, std::int64_t classes);
// Numbers of classes that are given by name or by number; what is neither is left out.
std::set<int> ids_of(const std::vector<std::string>& classes,
                     const std::vector<std::string>& labels);

}  // namespace hyps::answer
