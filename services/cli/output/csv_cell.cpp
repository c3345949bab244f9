#include "services/cli/output/csv_cell.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "common/base/encoding.hpp"
#include "common/base/text.hpp"
#include "common/base/utf8.hpp"
#include "services/cli/output/photo_extension.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kByteEscapeSize = 4;

// The byte that the text's first characters stand for, or nothing.
std::string escaped_byte(std::string_view text) {
  if (!text.starts_with("\\x") || text.size() < kByteEscapeSize) return {};
  return from_hex(text.substr(2, 2));
}

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view one) { return text.starts_with(one); });
}

// It is true for "TRUE", "May 5" and "SEPT2".
bool is_value_in_words(std::string_view text) {
  constexpr std::array<std::string_view, 12> kMonths{
      "january", "february", "march",     "april",   "may",      "june",
      "july",    "august",   "september", "october", "november", "december"};
  const std::string lower = lower_case(text.substr(0, text.find_last_not_of(' ') + 1));
  const std::size_t end = lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz");
  if (end == lower.npos) return lower == "true" || lower == "false";
  const auto is_month = [&](std::string_view one) { return one.starts_with(lower.substr(0, end)); };
  const std::size_t next = lower.find_first_not_of(" ,./-", end);
  return end >= 3 && std::ranges::any_of(kMonths, is_month) && next != lower.npos &&
         std::isdigit(static_cast<unsigned char>(lower[next])) != 0;
}

// Spreadsheets leave paths and JSON alone, and scripts need them without an apostrophe.
bool needs_apostrophe(std::string_view text) {
  // The last prefix is that of the full-width digits and signs.
  if (starts_with_any(text, {"=", "+", "-", "@", "'", " ", "\t", "\r", "\n", "\xef\xbc"}))
    return true;
  if (has_photo_extension(text) || starts_with_any(text, {"/", "./", "../", "[", "{"}))
    return false;
  const auto first = static_cast<unsigned char>(text[0]);
  if (first >= 0x80) return starts_with_any(text, {"€", "£", "¥", "\u00a0"});
  return std::isalpha(first) == 0 || is_value_in_words(text);
}

}  // namespace

std::string csv_cell(std::string_view text) {
  if (text.empty()) return {};
  std::string cell = needs_apostrophe(text) ? "\"'" : "\"";
  while (!text.empty()) {
    std::string_view bytes = text;
    const bool resembles_escape = !escaped_byte(text).empty();
    const char32_t code = take_code_point(text).value_or(0);
    bytes.remove_suffix(text.size());
    const bool is_control = (code < 0x20 && code != '\t' && code != '\r' && code != '\n') ||
                            (code >= 0x7f && code < 0xa0);
    if (is_control || resembles_escape) {
      for (const char& byte : bytes) cell += "\\x" + to_hex(std::string_view(&byte, 1));
    } else {
      cell += code == '"' ? "\"\"" : bytes;
    }
  }
  return cell + '"';
}

std::string text_of_csv_cell(std::string_view cell) {
  const bool is_quoted = cell.size() >= 2 && cell.starts_with('"') && cell.ends_with('"');
  if (is_quoted) cell = cell.substr(1, cell.size() - 2);
  if (cell.starts_with('\'')) cell.remove_prefix(1);
  std::string text;
  while (!cell.empty()) {
    const std::string byte = escaped_byte(cell);
    text += byte.empty() ? cell[0] : byte[0];
    cell.remove_prefix(!byte.empty()                           ? kByteEscapeSize
                       : is_quoted && cell.starts_with("\"\"") ? 2
                                                               : 1);
  }
  return text;
}

}  // namespace hyps::cli
