#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {

RecordReader::RecordReader(std::istream& in, bool is_csv) : in_(*in.rdbuf()), is_csv_(is_csv) {
  std::string head(kByteOrderMark.size(), '\0');
  in_.sgetn(head.data(), std::ssize(head));
  has_byte_order_mark_ = head == kByteOrderMark;
  if (has_byte_order_mark_) position_ = std::ssize(head);
  in_.pubseekpos(position_);
}

bool RecordReader::next(std::string& record) {
  record.clear();
  bool is_quoted = false;
  for (int c = in_.sbumpc(); c != std::streambuf::traits_type::eof(); c = in_.sbumpc()) {
    if (record.empty()) record_begin_ = position_;
    ++position_;
    if (is_quoted || (c != '\n' && c != '\r')) {
      record += static_cast<char>(c);
      if (is_csv_ && c == '"') is_quoted = !is_quoted;
    } else if (!record.empty()) {
      if (line_break_.empty()) line_break_ = c == '\n' ? "\n" : in_.sgetc() == '\n' ? "\r\n" : "\r";
      return true;
    }
  }
  is_terminated_ = is_terminated_ && record.empty();
  return !record.empty();
}

std::vector<std::string> cells_of(std::string_view record, char separator) {
  std::vector<std::string> cells(1);
  bool is_quoted = false;
  char previous = separator;
  for (const char c : record) {
    if (c == '"') {
      if (!is_quoted && previous != separator && previous != '"') return {};
      if (!is_quoted && previous == '"') cells.back() += c;
      is_quoted = !is_quoted;
    } else if (is_quoted) {
      cells.back() += c;
    } else if (c == separator) {
      cells.emplace_back();
    } else {
      if (previous == '"') return {};
      cells.back() += c;
    }
    previous = c;
  }
  if (is_quoted) cells.clear();
  return cells;
}

}  // namespace hyps::cli
