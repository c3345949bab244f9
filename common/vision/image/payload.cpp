#include "common/vision/image/payload.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "common/base/encoding.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;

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

// The marker that ends the JPEG at `start`, or that begins another if this one is truncated. Raises
// `images` to what it declares.
std::size_t last_marker(std::string_view bytes, std::size_t start, std::size_t& images) {
  for (auto at = start + 2; (at = bytes.find('\xff', at)) != kNowhere; ++at) {
    const std::size_t marker = octet(bytes, at + 1);
    if (marker == 0xD8 || marker == 0xD9) return at;
    const bool has_length = marker >= 0xC0 && marker != 0xFF && (marker & 0xF8U) != 0xD0;
    if (!has_length || at + 4 > bytes.size()) continue;
    const std::size_t length = octet(bytes, at + 2) * 256 + octet(bytes, at + 3);
    images = std::max(images, declared_images(bytes.substr(at + 4, length)));
    at += length + 1;
  }
  return kNowhere;
}

// The start of the JPEG after the one at `start`. Raises `images` to what that one declares.
std::size_t next_jpeg(std::string_view bytes, std::size_t start, std::size_t& images) {
  constexpr std::size_t kMaxGap = 1024;  // Enough for the headers of a multipart stream.
  const std::size_t at = last_marker(bytes, start, images);
  if (at == kNowhere || octet(bytes, at + 1) == 0xD8) return at;
  const std::size_t next = bytes.find("\xff\xd8\xff", at);
  return next - bytes.find_first_not_of('\0', at + 2) <= kMaxGap ? next : kNowhere;
}

// The start of the JPEG that follows the one at `at` and its auxiliary images.
std::size_t next_frame(std::string_view bytes, std::size_t at) {
  std::size_t images = 1;
  for (std::size_t i = 0; i < images && at != kNowhere; ++i) at = next_jpeg(bytes, at, images);
  return at;
}

// Resolves the escapes that URLs and JSON strings use for the characters of base64.
std::string unescaped(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    const std::size_t prefix = text.starts_with('%') ? 1 : text.starts_with("\\u00") ? 4 : 0;
    std::size_t length = 1;
    char c = text[0];
    if (prefix > 0 && text.size() >= prefix + 2) {
      length = prefix + 2;
      std::from_chars(&text[prefix], &text[prefix] + 2, c, 16);
    } else if (c == '\\' && text.size() > 1) {
      length = 2;
      c = text[1] == 'n' || text[1] == 'r' ? '\n' : text[1];
    }
    plain += c;
    text.remove_prefix(length);
  }
  return plain;
}

// Returns an empty blob if the text is not an image.
Blob image_in_base64(std::string_view text) {
  using std::string_view_literals::operator""sv;
  std::string plain;
  if (text.find('%') != kNowhere || text.find('\\') != kNowhere) text = plain = unescaped(text);
  if (text.starts_with("data:")) text.remove_prefix(text.find(',') + 1);
  const Blob file = Blob::of(from_base64(text.substr(0, text.find_last_not_of("= \r\n\0"sv) + 1)));
  return looks_like_image(file) ? file : Blob();
}

// Of several images, none is taken, because the result would not say which.
Blob only_image_in_json(std::string_view text) {
  constexpr std::size_t kMinLength = 32;  // A short word can begin like an image.
  Blob found;
  for (std::size_t at = 0; (at = text.find('"', at)) != kNowhere; ++at) {
    const std::size_t begin = ++at;
    while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2U : 1U;
    if (at - begin < kMinLength) continue;
    const Blob file = image_in_base64(text.substr(begin, at - begin));
    if (!file.empty() && !std::exchange(found, file).empty()) return {};
  }
  return found;
}

}  // namespace

bool looks_like_json(const Blob& payload) {
  const std::size_t first = octet(payload.text(), payload.text().find_first_not_of(" \t\r\n"));
  return first == '{' || first == '[' || first == '"';
}

Blob without_base64(const Blob& payload) {
  // Tensors are large, and begin with a byte that is not text.
  const std::size_t first = octet(payload.text(), 0);
  if (looks_like_image(payload) || first < '\t' || first > '~') return payload;
  const Blob file =
      (looks_like_json(payload) ? only_image_in_json : image_in_base64)(payload.text());
  return file.empty() ? payload : file;
}

std::size_t end_of_jpeg(const Blob& file) {
  std::size_t images = 1;
  const std::size_t at = last_marker(file.text(), 0, images);
  return at == kNowhere ? file.size() : at + 2;
}

std::size_t count_jpeg_frames(const Blob& payload) {
  constexpr std::size_t kFirstSegments = 64;  // Only a JFIF header precedes an EXIF block.
  if (!is_jpeg(payload) || payload.text().substr(0, kFirstSegments).find("Exif") != kNowhere)
    return 1;
  std::size_t count = 0;
  for (std::size_t at = 0; at != kNowhere; at = next_frame(payload.text(), at)) ++count;
  return count;
}

std::vector<Blob> split_jpegs(const Blob& payload) {
  if (!is_jpeg(payload)) return {payload};
  const std::string_view bytes = payload.text();
  std::vector<Blob> frames;
  for (std::size_t at = 0; at != kNowhere;) {
    const std::size_t start = at;
    at = next_frame(bytes, at);
    frames.push_back(Blob::copy_of(bytes.substr(start, at - start)));
  }
  return frames;
}

}  // namespace hyps::image
