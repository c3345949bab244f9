// Decodes BMP files with stb_image. That library holds whole images and does not notice missing
// bytes, so it gets each row as a file of its own, with a checked header and a full palette.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>

#define STB_IMAGE_STATIC
#define STBI_ONLY_BMP
#define STBI_NO_STDIO
#define STBI_NO_LINEAR
#define STBI_NO_SIMD
#define STBI_NO_FAILURE_STRINGS
#define STB_IMAGE_IMPLEMENTATION
#include <stb/stb_image.h>

#include "common/vision/image/alpha.hpp"
#include "common/vision/image/bmp_runs.hpp"
#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

struct BmpHeader {
  enum Compression : std::uint8_t { kPlain, kRuns8, kRuns4, kBitMasks, kAlphaBitMasks = 6 };
  static constexpr std::size_t kInfoAt = 14;

  Size size;
  bool is_top_down = false;
  std::uint32_t bits = 0;
  std::uint32_t compression = kPlain;
  std::array<std::uint32_t, 4> masks{};  // Red, green, blue and alpha.
  std::string palette;                   // It has four bytes per colour.
  std::string_view pixels;

  [[nodiscard]] bool has_runs() const { return compression == kRuns8 || compression == kRuns4; }
  [[nodiscard]] bool has_masks() const {
    return compression == kBitMasks || compression == kAlphaBitMasks;
  }
  [[nodiscard]] bool has_valid_depth() const {
    if (has_runs()) return bits == (compression == kRuns8 ? 8 : 4);
    if (bits == 16 || bits == 32) return true;
    return !has_masks() && (bits == 1 || bits == 4 || bits == 8 || bits == 24);
  }
};

Result<BmpHeader> read_bmp_header(std::string_view file) {
  const auto field = [&](std::size_t at, unsigned bytes) {
    return number_at(file, at, bytes, Order::little);
  };
  const std::size_t info_bytes = field(BmpHeader::kInfoAt, 4);
  const bool is_os2 = info_bytes == 12;
  const std::int64_t height = static_cast<std::int32_t>(is_os2 ? field(20, 2) : field(22, 4));
  BmpHeader header;
  header.size = {static_cast<std::int32_t>(field(18, is_os2 ? 2 : 4)), std::abs(height)};
  header.is_top_down = height < 0;
  header.bits = field(is_os2 ? 24 : 28, 2);
  if (!is_os2) header.compression = field(30, 4);
  const std::size_t palette_at = BmpHeader::kInfoAt + info_bytes;
  const std::size_t pixels_at = field(10, 4);
  if (pixels_at > file.size()) return broken("BMP", "the file ends early");
  if (header.compression > BmpHeader::kBitMasks && !header.has_masks())
    return broken("BMP", "its compression is not supported; send a PNG");
  if (pixels_at < palette_at + (header.bits <= 8 ? 3 : 0) || !header.has_valid_depth())
    return broken("BMP", "its header is damaged");
  header.pixels = file.substr(pixels_at);

  if (header.has_masks()) {
    const bool has_alpha = info_bytes >= 56 || header.compression == BmpHeader::kAlphaBitMasks;
    header.masks = {field(54, 4), field(58, 4), field(62, 4), has_alpha ? field(66, 4) : 0};
  } else if (header.bits == 32) {
    header.masks = {0xFF0000, 0xFF00, 0xFF, 0xFF000000};
  } else if (header.bits <= 8) {
    const std::size_t step = is_os2 ? 3 : 4;
    for (std::size_t at = palette_at; at + step <= std::min(pixels_at, palette_at + 256 * step);
         at += step) {
      header.palette.append(file.substr(at, 3)).push_back('\0');
    }
    header.palette.resize(1024);
  }
  return header;
}

// The header of a file with one row, in version 4, which has a mask for alpha.
std::string header_of_row(const BmpHeader& header, std::uint32_t bits) {
  constexpr std::size_t kInfoBytes = 108;
  std::string bytes = "BM";
  bytes.resize(BmpHeader::kInfoAt + kInfoBytes);
  bytes += header.palette;
  const auto set = [&](std::size_t at, std::size_t value) {
    for (std::size_t i = 0; i < 4; ++i) bytes[at + i] = static_cast<char>(value >> (8 * i));
  };
  set(10, bytes.size());
  set(BmpHeader::kInfoAt, kInfoBytes);
  set(18, static_cast<std::size_t>(header.size.width));
  set(22, 1);
  set(26, bits << 16U | 1U);  // One plane precedes the depth.
  set(30, header.has_masks() || bits == 32 ? BmpHeader::kBitMasks : BmpHeader::kPlain);
  for (std::size_t c = 0; c < header.masks.size(); ++c) set(54 + 4 * c, header.masks.at(c));
  return bytes;
}

class BmpDecoder final : public Decoder {
 public:
  explicit BmpDecoder(BmpHeader header) : header_(std::move(header)) {
    size = header_.size;
    if (header_.has_runs()) held_bytes = size.width * size.height;
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    std::string expanded;
    if (header_.has_runs()) {
      HYPS_TRY(expanded, expand_bmp_runs(header_.pixels, header_.bits, size));
    }
    const std::string_view pixels = header_.has_runs() ? expanded : header_.pixels;
    HYPS_TRY(const bool has_alpha, uses_alpha(pixels));
    std::int64_t rows = 0;
    return read_rows(pixels, has_alpha ? 4 : 3, [&](std::uint8_t* row) {
      if (has_alpha) lay_on_white(row, static_cast<std::size_t>(size.width), Alpha::straight);
      take(row);
      return ++rows < needed_rows;
    });
  }

 private:
  // Stops when `take` returns false.
  Status read_rows(std::string_view pixels, int channels,
                   const std::function<bool(std::uint8_t*)>& take) const {
    const std::uint32_t bits = header_.has_runs() ? 8 : header_.bits;
    const auto stride = static_cast<std::size_t>(
        header_.has_runs() ? size.width : (size.width * bits + 31) / 32 * 4);
    if (pixels.size() / stride < static_cast<std::size_t>(size.height))
      return broken("BMP", "the file ends early");
    std::string file = header_of_row(header_, bits);
    const std::size_t header_bytes = file.size();
    for (std::int64_t y = 0; y < size.height; ++y) {
      const auto stored = static_cast<std::size_t>(header_.is_top_down ? y : size.height - 1 - y);
      file.resize(header_bytes);
      file += pixels.substr(stored * stride, stride);
      int unused = 0;
      const std::unique_ptr<stbi_uc, void (*)(void*)> row(
          stbi_load_from_memory(reinterpret_cast<const stbi_uc*>(file.data()),
                                static_cast<int>(file.size()), &unused, &unused, &unused, channels),
          stbi_image_free);
      if (row == nullptr) return broken("BMP", "its colour format is not supported; send a PNG");
      if (!take(row.get())) break;
    }
    return {};
  }

  // An alpha channel of only zeros is unused. Without masks, the fourth byte is officially unused
  // too, and may hold anything, but Pillow and OpenCV store alpha in it. It then counts if there
  // are transparent pixels, and all have one colour, as the ground of a drawing has.
  [[nodiscard]] Result<bool> uses_alpha(std::string_view pixels) const {
    if (header_.masks[3] == 0) return false;
    const bool is_declared = header_.has_masks();
    bool is_visible = false;
    bool is_ground_plain = true;
    std::optional<std::array<std::uint8_t, 3>> ground;
    HYPS_CHECK(read_rows(pixels, 4, [&](const std::uint8_t* pixel) {
      for (std::int64_t x = 0; x < size.width; ++x, pixel += 4) {
        const std::array colour{pixel[0], pixel[1], pixel[2]};
        is_visible = is_visible || pixel[3] > 0;
        if (pixel[3] == 0 && !ground) ground = colour;
        if (pixel[3] == 0 && colour != ground) is_ground_plain = false;
      }
      return is_declared ? !is_visible : is_ground_plain;
    }));
    return is_visible && (is_declared || (ground && is_ground_plain));
  }

  BmpHeader header_;
};

}  // namespace

OpenDecoder open_bmp(const Blob& bytes) {
  HYPS_TRY(BmpHeader header, read_bmp_header(bytes.text()));
  return OpenDecoder(std::make_unique<BmpDecoder>(std::move(header)));
}

}  // namespace hyps::image
