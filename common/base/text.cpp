#include "common/base/text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

#include "common/base/file.hpp"

namespace hyps {

namespace {

constexpr std::string_view kMark8 = "\xef\xbb\xbf";
constexpr std::string_view kMarkLittle = "\xff\xfe";
constexpr std::string_view kMarkBig = "\xfe\xff";

constexpr char32_t kHighSurrogates = 0xd800;
constexpr char32_t kLowSurrogates = 0xdc00;
constexpr char32_t kAfterSurrogates = 0xe000;
constexpr char32_t kBeyondUtf16 = 0x10000;

// What Windows-1252 has where Latin-1 has control characters; 0: nothing.
constexpr std::array<char32_t, 32> kWindows1252 = {
    0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};

std::uint8_t byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint8_t>(bytes[at]);
}

void append(std::string& text, char32_t c) {
  const auto add = [&](char32_t byte) { text += static_cast<char>(byte); };
  const auto add_rest = [&](int shift) { add(0x80U | ((c >> shift) & 0x3fU)); };
  if (c < 0x80) return add(c);
  if (c < 0x800) {
    add(0xc0U | (c >> 6U));
  } else {
    if (c < kBeyondUtf16) {
      add(0xe0U | (c >> 12U));
    } else {
      add(0xf0U | (c >> 18U));
      add_rest(12);
    }
    add_rest(6);
  }
  add_rest(0);
}

// How many bytes of a sequence follow this first one; nullopt: it begins none.
std::optional<std::size_t> following(std::uint8_t first) {
  if (first < 0x80) return 0;
  if (first >= 0xc2 && first < 0xe0) return 1;
  if (first >= 0xe0 && first < 0xf0) return 2;
  if (first >= 0xf0 && first < 0xf5) return 3;
  return std::nullopt;
}

bool is_utf8(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    const auto more = following(byte_at(bytes, at));
    if (!more || *more >= bytes.size() - at) return false;
    for (std::size_t i = 0; i < *more; ++i) {
      if ((byte_at(bytes, ++at) & 0xc0U) != 0x80U) return false;
    }
  }
  return true;
}

std::optional<std::string> from_utf16(std::string_view bytes, bool is_big) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  const auto unit_at = [&](std::size_t at) -> char32_t {
    const std::uint8_t first = byte_at(bytes, at);
    const std::uint8_t second = byte_at(bytes, at + 1);
    return is_big ? first << 8U | second : second << 8U | first;
  };
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    char32_t c = unit_at(at);
    if (c >= kHighSurrogates && c < kAfterSurrogates) {
      const char32_t low = at + 2 < bytes.size() ? unit_at(at + 2) : 0;
      if (c >= kLowSurrogates || low < kLowSurrogates || low >= kAfterSurrogates) {
        return std::nullopt;
      }
      c = kBeyondUtf16 + ((c - kHighSurrogates) << 10U) + (low - kLowSurrogates);
      at += 2;
    }
    append(text, c);
  }
  return text;
}

std::optional<std::string> from_windows(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    char32_t c = static_cast<std::uint8_t>(byte);
    if (c >= 0x80 && c < 0xa0) c = kWindows1252[c - 0x80];
    if (c == 0) return std::nullopt;
    append(text, c);
  }
  return text;
}

// Without a mark: letters of most languages have a zero in each of their two bytes' upper one.
std::optional<std::string> from_unmarked_utf16(std::string_view bytes) {
  std::size_t zeros[2] = {0, 0};
  for (std::size_t at = 0; at < bytes.size(); ++at) zeros[at % 2] += bytes[at] == '\0' ? 1 : 0;
  const bool is_big = zeros[0] > zeros[1];
  return zeros[is_big ? 1 : 0] > 0 ? std::nullopt : from_utf16(bytes, is_big);
}

std::optional<std::string> decoded(std::string_view bytes) {
  if (bytes.starts_with(kMark8)) return std::string(bytes.substr(kMark8.size()));
  if (bytes.starts_with(kMarkLittle)) return from_utf16(bytes.substr(kMarkLittle.size()), false);
  if (bytes.starts_with(kMarkBig)) return from_utf16(bytes.substr(kMarkBig.size()), true);
  if (bytes.find('\0') != std::string_view::npos) return from_unmarked_utf16(bytes);
  return is_utf8(bytes) ? std::string(bytes) : from_windows(bytes);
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
  std::optional<std::string> text = decoded(bytes);
  if (!text || text->find('\0') != std::string::npos) {
    return invalid("the text is not UTF-8, UTF-16 or Windows-1252: save it as UTF-8");
  }
  end_lines_plainly(*text);
  return std::move(*text);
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
