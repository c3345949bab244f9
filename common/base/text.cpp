#include "common/base/text.hpp"

#include <iconv.h>

#include <algorithm>
#include <cstdint>

#include "common/base/file.hpp"
#include "common/base/utf8.hpp"

namespace hyps {

namespace {

// iconv reads the byte order from the mark, and removes that.
Result<std::string> from_utf16(std::string_view bytes) {
  iconv_t converter = ::iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<std::intptr_t>(converter) == -1)
    return invalid("this system cannot convert UTF-16; save the text as UTF-8");
  std::string text(2 * bytes.size(), '\0');
  char* in = const_cast<char*>(bytes.data());
  char* out = text.data();
  std::size_t unread = bytes.size();
  std::size_t room = text.size();
  ::iconv(converter, &in, &unread, &out, &room);
  ::iconv_close(converter);
  if (unread > 0) return invalid("the text is damaged UTF-16; save it as UTF-8");
  return text.substr(0, text.size() - room);
}

// "\r\n" of Windows and "\r" of old Macs are "\n".
void end_lines_plainly(std::string& text) {
  std::size_t size = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_return = text[at] == '\r';
    if (is_return && at + 1 < text.size() && text[at + 1] == '\n') continue;
    text[size++] = is_return ? '\n' : text[at];
  }
  text.resize(size);
}

}  // namespace

Result<std::string> plain_text(std::string_view bytes) {
  const bool is_utf16 = bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff");
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  HYPS_TRY(std::string text, is_utf16 ? from_utf16(bytes) : std::string(bytes));
  end_lines_plainly(text);
  if (text.find('\0') != std::string::npos) {
    return invalid(
        "the text has zero bytes, so it is binary, or UTF-16 without a byte order mark; save it as "
        "UTF-8");
  }
  const std::string_view valid(text.data(), valid_utf8_length(text));
  if (valid.size() == text.size()) return text;
  return invalid("line " + std::to_string(std::ranges::count(valid, '\n') + 1) +
                 " is not UTF-8, but perhaps Windows-1252 (ANSI); save the text as UTF-8");
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
  return lower;
}

std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::size_t begin = 0;
  while (begin < text.size()) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    if (end > begin) parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

Result<std::string> read_text_file(const std::filesystem::path& path, std::size_t limit) {
  HYPS_TRY(const Blob bytes, read_file(path, limit));
  auto text = plain_text(bytes.text());
  if (!text) return text.error().about(path.string());
  return text;
}

}  // namespace hyps
