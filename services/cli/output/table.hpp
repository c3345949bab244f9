// Aligned columns for a terminal.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace hyps::cli {

class Table {
 public:
  explicit Table(std::vector<std::string> header) { add(std::move(header)); }
  void add(std::vector<std::string> row);         // Escapes control characters.
  void drop_if_empty(const std::string& column);  // by its header; if no row has anything in it
  [[nodiscard]] std::string text() const;         // columns two spaces apart, numbers to the right
  // For a table that is printed in parts: returns the rows since the last call. Columns only widen,
  // and the header is repeated only if one of the `optional` columns appears.
  std::string take_text(const std::vector<std::string>& optional = {});

 private:
  std::map<std::string, std::size_t> widths_;  // The printed columns' widths, by header.
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace hyps::cli
