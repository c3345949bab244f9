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

// The tables with an empty line between any two. Where they are too long, the longest one loses its
// last rows and says how many; lines that are too long are cut.
std::string fitted(const std::vector<std::string>& tables, const ScreenSize& size);

}  // namespace hyps::cli
