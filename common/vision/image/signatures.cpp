// Recognises image files by their first bytes. It uses no decoder, so that the broker's plugin can
// include it.
#include <algorithm>
#include <array>

#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::image {

// Two letters also begin texts and tensors, so the size of the header must be a known one.
bool is_bmp(const Blob& bytes) {
  constexpr std::array kHeaderSizes{12U, 40U, 52U, 56U, 108U, 124U};
  return bytes.text().starts_with("BM") &&
         std::ranges::count(kHeaderSizes, number_at(bytes.text(), 14, 4, Order::little)) > 0;
}

bool is_gif(const Blob& bytes) {
  return bytes.text().starts_with("GIF87a") || bytes.text().starts_with("GIF89a");
}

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

// A text may begin with "P1" too, so a number or a comment must follow.
bool is_pnm(const Blob& bytes) {
  const std::string_view text = bytes.text();
  if (text.size() < 3 || text[0] != 'P' || text[1] < '1' || text[1] > '6') return false;
  const std::size_t next = text.find_first_not_of(" \t\n\v\f\r", 2);
  if (next == std::string_view::npos) return false;
  return text[next] == '#' || (next > 2 && text[next] >= '0' && text[next] <= '9');
}

bool is_tiff(const Blob& bytes) {
  using std::string_view_literals::operator""sv;
  constexpr std::array kMarks{"II*\0"sv, "MM\0*"sv, "II+\0"sv, "MM\0+"sv};
  return std::ranges::count(kMarks, bytes.text().substr(0, 4)) > 0;
}

bool is_webp(const Blob& bytes) {
  const std::string_view text = bytes.text();
  return text.starts_with("RIFF") && text.size() > 8 && text.substr(8).starts_with("WEBP");
}

const char* unreadable_format(const Blob& bytes) {
  using std::string_view_literals::operator""sv;
  struct Signature {
    std::size_t at;
    std::string_view mark;
    const char* format;
  };
  static constexpr auto kSignatures = std::to_array<Signature>({
      {4, "ftypcrx ", kCameraRaw},  // Canon CR3
      {6, "HEAPCCDR", kCameraRaw},  // Canon CRW
      {0, "FUJIFILMCCD-RAW", kCameraRaw},
      {0, "\0MRM"sv, kCameraRaw},  // Minolta
      {0, "IIRO\b", kCameraRaw},   // Olympus
      {0, "IIRS\b", kCameraRaw},
      {0, "MMOR\0"sv, kCameraRaw},
      {0, "IIU\0"sv, kCameraRaw},  // Panasonic and Leica
      {0, "FOVb", kCameraRaw},     // Sigma
      {0, "\xff\x0a", "JPEG XL"},
      {4, "JXL \r\n", "JPEG XL"},
      {0, "\xff\x4f\xff\x51", "JPEG 2000"},
      {4, "jP  \r\n", "JPEG 2000"},
      {0, "II\xbc", "JPEG XR"},
      {0, "8BPS\0"sv, "Photoshop"},
      {0, "gimp xcf ", "GIMP"},
      {0, "v/1\x01", "OpenEXR"},
      {0, "#?RADIANCE", "Radiance HDR"},
      {0, "qoif\0"sv, "QOI"},
      {0, "P7\n", "PAM"},
      {0, "PF\n", "PFM"},
      {0, "Pf\n", "PFM"},
      {128, "DICM\2\0"sv, "DICOM"},
  });
  const std::string_view text = bytes.text();
  for (const auto& [at, mark, format] : kSignatures) {
    if (at < text.size() && text.substr(at).starts_with(mark)) return format;
  }
  return nullptr;
}

bool looks_like_image(const Blob& bytes) {
  return is_jpeg(bytes) || is_png(bytes) || is_webp(bytes) || is_heic(bytes) || is_pnm(bytes) ||
         is_tiff(bytes) || is_bmp(bytes) || is_gif(bytes) || unreadable_format(bytes) != nullptr;
}

}  // namespace hyps::image
