// Aligned columns for a terminal.
#pragma once

#include <string>
#include <vector>

namespace hyps::cli {

class Table {
 public:
  explicit Table(std::vector<std::string> header) { add(std::move(header)); }
  void add(std::vector<std::string> row);         // Escapes control characters.
  void drop_if_empty(const std::string& column);  // by its header; if no row has anything in it
  [[nodiscard]] std::string text() const;         // columns two spaces apart, numbers to the right

 private:
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace hyps::cli
