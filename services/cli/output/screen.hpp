// What of several tables fits into a terminal. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace hyps::cli {

struct ScreenSize {
  std::size_t rows = 24;
  std::size_t columns = 80;
};

struct ScreenPart {
  std::string table;
  std::size_t preferred_lines = 0;  // These do not count when the longest table is chosen.
};

// The tables with an empty line between any two. Where they are too long, the longest one loses its
// last rows and says how many; lines that are too long are cut, and so is the screen's end.
std::string fitted(const std::vector<ScreenPart>& tables, const ScreenSize& size);

}  // namespace hyps::cli
