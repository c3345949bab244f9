#include "common/vision/image/payload.hpp"

#include <algorithm>
#include <string_view>

#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;

// Accepts the standard and the URL-safe alphabet. Returns -1 for other characters.
int base64_digit(char c) {
  if (c >= 'A' && c <= 'Z') return c - 'A';
  if (c >= 'a' && c <= 'z') return c - 'a' + 26;
  if (c >= '0' && c <= '9') return c - '0' + 52;
  if (c == '+' || c == '-') return 62;
  return c == '/' || c == '_' ? 63 : -1;
}

// 0 beyond the end.
std::size_t octet(std::string_view bytes, std::size_t at) {
  return at < bytes.size() ? static_cast<unsigned char>(bytes[at]) : 0U;
}

// The NumberOfImages tag of a Multi-Picture Format segment, in either byte order; 0 if absent.
std::size_t declared_images(std::string_view segment) {
  using std::string_view_literals::operator""sv;
  if (!segment.starts_with("MPF\0"sv)) return 0;
  if (const auto at = segment.find("\xb0\x01\0\x04"sv); at != kNowhere)
    return octet(segment, at + 11);
  const auto at = segment.find("\x01\xb0\x04\0"sv);
  return at == kNowhere ? 0 : octet(segment, at + 8);
}

// The start of the JPEG after the one at `start`. Raises `images` to what that one declares.
std::size_t next_jpeg(std::string_view bytes, std::size_t start, std::size_t& images) {
  constexpr std::size_t kMaxGap = 1024;  // Enough for the headers of a multipart stream.
  for (auto at = start + 2; (at = bytes.find('\xff', at)) != kNowhere; ++at) {
    const std::size_t marker = octet(bytes, at + 1);
    if (marker == 0xD8) return at;  // This frame is truncated.
    if (marker == 0xD9) {
      const std::size_t next = bytes.find("\xff\xd8\xff", at);
      return next - bytes.find_first_not_of('\0', at + 2) <= kMaxGap ? next : kNowhere;
    }
    const bool has_length = marker >= 0xC0 && marker != 0xFF && (marker & 0xF8U) != 0xD0;
    if (!has_length || at + 4 > bytes.size()) continue;
    const std::size_t length = octet(bytes, at + 2) * 256 + octet(bytes, at + 3);
    images = std::max(images, declared_images(bytes.substr(at + 4, length)));
    at += length + 1;
  }
  return kNowhere;
}

}  // namespace

Blob without_base64(const Blob& payload) {
  if (looks_like_image(payload)) return payload;
  std::string_view text = payload.text();
  if (text.starts_with("data:")) text.remove_prefix(text.find(',') + 1);
  std::string bytes;
  unsigned pending = 0;
  unsigned bits = 0;
  for (const char c : text.substr(0, text.find_last_not_of("= \r\n") + 1)) {
    if (c == '\r' || c == '\n') continue;
    const int digit = base64_digit(c);
    if (digit < 0) return payload;
    pending = pending << 6U | static_cast<unsigned>(digit);
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes += static_cast<char>(pending >> bits);
  }
  const Blob file = Blob::of(std::move(bytes));
  return looks_like_image(file) ? file : payload;
}

std::vector<Blob> split_jpegs(const Blob& payload) {
  if (!is_jpeg(payload)) return {payload};
  const std::string_view bytes = payload.text();
  std::vector<Blob> frames;
  for (std::size_t at = 0; at != kNowhere;) {
    const std::size_t start = at;
    std::size_t images = 1;
    for (std::size_t i = 0; i < images && at != kNowhere; ++i) at = next_jpeg(bytes, at, images);
    frames.push_back(Blob::copy_of(bytes.substr(start, at - start)));
  }
  return frames;
}

}  // namespace hyps::image
