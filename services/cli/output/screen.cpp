#include "services/cli/output/screen.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace hyps::cli {

namespace {

struct Part {
  std::vector<std::string> lines;
  std::size_t left_out = 0;

  [[nodiscard]] std::size_t rows() const { return lines.size() + (left_out > 0 ? 1 : 0); }
};

Part part_of(const std::string& table) {
  Part part;
  std::istringstream text(table);
  for (std::string line; std::getline(text, line);) part.lines.push_back(line);
  return part;
}

// So many characters of UTF-8.
std::string cut(const std::string& line, std::size_t columns) {
  std::size_t width = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const bool begins = (static_cast<unsigned char>(line[at]) & 0xc0U) != 0x80U;
    if (begins && ++width > columns) return line.substr(0, at);
  }
  return line;
}

}  // namespace

std::string fitted(const std::vector<std::string>& tables, const ScreenSize& size) {
  std::vector<Part> parts;
  std::size_t rows = 0;
  for (const std::string& table : tables) {
    parts.push_back(part_of(table));
    rows += parts.back().rows() + (parts.size() > 1 ? 1 : 0);
  }
  while (rows > size.rows) {
    const auto longest = std::max_element(
        parts.begin(), parts.end(),
        [](const Part& a, const Part& b) { return a.lines.size() < b.lines.size(); });
    if (longest->lines.size() <= 2) break;  // a head and a row each
    rows -= longest->rows();
    longest->lines.pop_back();
    ++longest->left_out;
    rows += longest->rows();
  }
  std::string text;
  for (const Part& part : parts) {
    if (!text.empty()) text += '\n';
    for (const std::string& line : part.lines) text += cut(line, size.columns) + '\n';
    if (part.left_out > 0) text += fmt::format("… {} more\n", part.left_out);
  }
  return text;
}

}  // namespace hyps::cli
