// Splits a file of results into records, in the forms that spreadsheets and editors save.
#pragma once

#include <cstdint>
#include <istream>
#include <string>
#include <vector>

namespace hyps::cli {

class RecordReader {
 public:
  static constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

  // A line break belongs to a cell that begins with a quote, at the record's beginning or after one
  // of the `separators`. JSON Lines have no separators. A record must begin at `position`.
  explicit RecordReader(std::istream& in, std::string separators = {}, std::int64_t position = 0);

  // Reads the next record, which may be empty, without its line break. Returns false at the end.
  bool next(std::string& record);

  // The byte at which the latest record begins.
  [[nodiscard]] std::int64_t record_begin() const { return record_begin_; }
  // The latest record's line break: LF, CR LF, CR, or nothing at the end of the file.
  [[nodiscard]] const std::string& line_break() const { return line_break_; }
  [[nodiscard]] bool has_byte_order_mark() const { return has_byte_order_mark_; }

 private:
  std::streambuf& in_;
  const std::string separators_;
  std::int64_t position_;
  std::int64_t record_begin_ = 0;
  bool has_byte_order_mark_ = false;
  std::string line_break_;
};

// Returns the cells as they are written, with their quotes. It returns none if a quote that begins
// a cell does not also end it.
std::vector<std::string> cells_of(std::string_view record, char separator = ',');

}  // namespace hyps::cli
