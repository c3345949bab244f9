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

  // In CSV, a line break inside quotes belongs to its cell.
  RecordReader(std::istream& in, bool is_csv);

  // Reads the next record that is not empty, without its line break. Returns false at the end.
  bool next(std::string& record);
  // Whether the latest record has its line break, and at which byte it begins.
  [[nodiscard]] bool is_terminated() const { return is_terminated_; }
  [[nodiscard]] std::int64_t record_begin() const { return record_begin_; }
  [[nodiscard]] bool has_byte_order_mark() const { return has_byte_order_mark_; }
  // The line break of the first record: LF, CR LF or CR.
  [[nodiscard]] std::string line_break() const { return line_break_.empty() ? "\n" : line_break_; }

 private:
  std::streambuf& in_;
  const bool is_csv_;
  std::int64_t position_ = 0;
  std::int64_t record_begin_ = 0;
  bool is_terminated_ = true;
  bool has_byte_order_mark_ = false;
  std::string line_break_;
};

// Returns the cells without their quotes, or none if the quotes do not enclose whole cells.
std::vector<std::string> cells_of(std::string_view record, char separator = ',');

}  // namespace hyps::cli
