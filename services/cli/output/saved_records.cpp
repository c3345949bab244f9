#include "services/cli/output/saved_records.hpp"

#include <algorithm>

namespace hyps::cli {
namespace {

// A quote within an unquoted cell is an ordinary character, as it is for spreadsheets.
enum class CellState : std::uint8_t { begin, plain, quoted, closed };

CellState state_after(CellState state, char c, std::string_view separators) {
  if (state == CellState::quoted) return c == '"' ? CellState::closed : state;
  if (separators.find(c) != separators.npos) return CellState::begin;
  return c == '"' && state != CellState::plain ? CellState::quoted : CellState::plain;
}

}  // namespace

RecordReader::RecordReader(std::istream& in, std::string separators, std::int64_t position)
    : in_(*in.rdbuf()), separators_(std::move(separators)), position_(position) {
  in_.pubseekpos(0);
  std::string head(kByteOrderMark.size(), '\0');
  in_.sgetn(head.data(), std::ssize(head));
  has_byte_order_mark_ = head == kByteOrderMark;
  if (has_byte_order_mark_) position_ = std::max<std::int64_t>(position_, std::ssize(head));
  in_.pubseekpos(position_);
}

bool RecordReader::next(std::string& record) {
  record.clear();
  line_break_.clear();
  record_begin_ = position_;
  CellState state = CellState::begin;
  for (int c = in_.sbumpc(); c != std::streambuf::traits_type::eof(); c = in_.sbumpc()) {
    if (state != CellState::quoted && (c == '\n' || c == '\r')) {
      line_break_ += static_cast<char>(c);
      if (c == '\r' && in_.sgetc() == '\n') line_break_ += static_cast<char>(in_.sbumpc());
      break;
    }
    record += static_cast<char>(c);
    if (!separators_.empty()) state = state_after(state, record.back(), separators_);
  }
  position_ += std::ssize(record) + std::ssize(line_break_);
  return position_ > record_begin_;
}

std::vector<std::string> cells_of(std::string_view record, char separator) {
  std::vector<std::string> cells(1);
  CellState state = CellState::begin;
  for (const char c : record) {
    const bool was_closed = state == CellState::closed;
    state = state_after(state, c, {&separator, 1});
    if (was_closed && state == CellState::plain) return {};
    if (state == CellState::begin) {
      cells.emplace_back();
    } else {
      cells.back() += c;
    }
  }
  if (state == CellState::quoted) cells.clear();
  return cells;
}

}  // namespace hyps::cli
