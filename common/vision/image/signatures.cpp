// Recognises image files by their first bytes. It uses no decoder, so that the broker's plugin can
// include it.
#include <algorithm>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::image {

// The first box lists compatible brands, after its size, type, major brand and version.
bool is_heic(const Blob& bytes) {
  constexpr std::size_t kFirstBrand = 16;
  const std::string_view text = bytes.text().substr(0, 1024);
  if (text.size() < kFirstBrand || text.substr(4, 4) != "ftyp") return false;
  std::size_t box_bytes = 0;
  for (const char c : text.substr(0, 4))
    box_bytes = box_bytes << 8U | static_cast<unsigned char>(c);
  if (box_bytes > text.size()) return false;
  for (std::size_t at = kFirstBrand; at + 4 <= box_bytes; at += 4) {
    if (text.substr(at, 4) == "mif1") return true;
  }
  return false;
}

bool is_jpeg(const Blob& bytes) { return bytes.text().starts_with("\xff\xd8\xff"); }

bool is_png(const Blob& bytes) { return bytes.text().starts_with("\x89PNG\r\n\x1a\n"); }

bool is_ppm(const Blob& bytes) {
  return bytes.text().starts_with("P6") && bytes.text().find_first_of("# \t\n\v\f\r", 2) == 2;
}

bool is_webp(const Blob& bytes) {
  const std::string_view text = bytes.text();
  return text.starts_with("RIFF") && text.size() > 8 && text.substr(8).starts_with("WEBP");
}

bool looks_like_image(const Blob& bytes) {
  return is_jpeg(bytes) || is_png(bytes) || is_webp(bytes) || is_heic(bytes) || is_ppm(bytes);
}

}  // namespace hyps::image
