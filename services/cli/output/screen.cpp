#include "services/cli/output/screen.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "common/base/utf8.hpp"

namespace hyps::cli {

namespace {

struct Part {
  std::vector<std::string> lines;
  std::size_t left_out = 0;
  std::size_t preferred_lines = 0;

  [[nodiscard]] std::size_t rows() const { return lines.size() + (left_out > 0 ? 1 : 0); }
  [[nodiscard]] bool can_shrink() const { return lines.size() > 2; }  // A head and a row remain.
  [[nodiscard]] std::pair<bool, std::ptrdiff_t> surplus() const {
    return {can_shrink(), std::ssize(lines) - static_cast<std::ptrdiff_t>(preferred_lines)};
  }
};

Part part_of(const ScreenPart& given) {
  Part part;
  part.preferred_lines = given.preferred_lines;
  std::istringstream text(given.table);
  for (std::string line; std::getline(text, line);) part.lines.push_back(line);
  return part;
}

}  // namespace

std::string fitted(const std::vector<ScreenPart>& tables, const ScreenSize& size) {
  std::vector<Part> parts;
  std::size_t rows = 0;
  for (const ScreenPart& table : tables) {
    parts.push_back(part_of(table));
    rows += parts.back().rows() + (parts.size() > 1 ? 1 : 0);
  }
  while (rows > size.rows) {
    const auto longest = std::ranges::max_element(parts, {}, &Part::surplus);
    if (!longest->can_shrink()) break;
    rows -= longest->rows();
    longest->lines.pop_back();
    ++longest->left_out;
    rows += longest->rows();
  }
  std::vector<std::string> lines;
  for (const Part& part : parts) {
    if (!lines.empty()) lines.emplace_back();
    lines.insert(lines.end(), part.lines.begin(), part.lines.end());
    if (part.left_out > 0) lines.push_back(fmt::format("… {} more", part.left_out));
  }
  lines.resize(std::min(lines.size(), size.rows));
  std::string text;
  for (const std::string& line : lines) text.append(cut_to_width(line, size.columns)) += '\n';
  return text;
}

}  // namespace hyps::cli
