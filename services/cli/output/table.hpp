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
  // Makes room in a column for rows that a later part may have.
  void reserve(const std::string& column, std::size_t characters);

 private:
  [[nodiscard]] bool is_right(std::size_t column) const;

  std::map<std::string, std::size_t> widths_;  // The printed columns' widths, by header.
  std::map<std::string, std::size_t> reserved_;
  std::map<std::string, bool> is_right_;  // The printed columns' alignment.
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace hyps::cli
