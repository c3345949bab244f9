#include "services/cli/output/table.hpp"

#include <algorithm>
#include <cctype>

#include "common/base/printable.hpp"
#include "common/base/utf8.hpp"

namespace hyps::cli {

namespace {

bool is_number(const std::string& text) {
  return !text.empty() && (std::isdigit(static_cast<unsigned char>(text[0])) != 0 || text == "-");
}

}  // namespace

void Table::add(std::vector<std::string> row) {
  for (std::string& cell : row) cell = printable(cell);
  rows_.push_back(std::move(row));
}

void Table::drop_if_empty(const std::string& column) {
  const auto& header = rows_.front();
  const auto at = std::find(header.begin(), header.end(), column) - header.begin();
  const auto cell = static_cast<std::size_t>(at);
  if (cell == header.size()) return;
  const bool is_empty = std::all_of(rows_.begin() + 1, rows_.end(),
                                    [cell](const auto& row) { return row[cell].empty(); });
  if (!is_empty) return;
  for (auto& row : rows_) row.erase(row.begin() + at);
}

std::string Table::take_text(const std::vector<std::string>& optional) {
  Table part = *this;
  rows_.resize(1);
  for (const std::string& column : optional) {
    if (!widths_.contains(column)) part.drop_if_empty(column);
  }
  const bool has_header = widths_.size() == part.rows_[0].size();
  for (const auto& row : part.rows_) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      std::size_t& known = widths_[part.rows_[0][i]];
      known = std::max({known, displayed_width(row[i]), reserved_[part.rows_[0][i]]});
    }
  }
  for (std::size_t i = 0; part.rows_.size() > 1 && i < part.rows_[0].size(); ++i)
    is_right_.emplace(part.rows_[0][i], part.is_right(i));
  part.widths_ = widths_;
  const std::string all = part.text();
  return all.substr(has_header ? all.find('\n') + 1 : 0);
}

void Table::reserve(const std::string& column, std::size_t characters) {
  reserved_[column] = std::max(reserved_[column], characters);
}

bool Table::is_right(std::size_t column) const {
  if (const auto known = is_right_.find(rows_[0][column]); known != is_right_.end())
    return known->second;
  return rows_.size() > 1 && std::all_of(rows_.begin() + 1, rows_.end(), [column](const auto& row) {
           return is_number(row[column]);
         });
}

std::string Table::text() const {
  const std::size_t columns = rows_.front().size();
  std::vector<std::size_t> widths;
  for (const std::string& name : rows_.front())
    widths.push_back(widths_.contains(name) ? widths_.at(name) : 0);
  std::vector<bool> right(columns);
  for (std::size_t column = 0; column < columns; ++column) {
    right[column] = is_right(column);
    for (const auto& row : rows_)
      widths[column] = std::max(widths[column], displayed_width(row[column]));
  }
  std::string out;
  for (const auto& row : rows_) {
    std::string line;
    for (std::size_t column = 0; column < columns; ++column) {
      const std::string padding(widths[column] - displayed_width(row[column]), ' ');
      line += right[column] ? padding + row[column] : row[column] + padding;
      line += "  ";
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

}  // namespace hyps::cli
