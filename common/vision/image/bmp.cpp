// Decodes BMP files with stb_image. That library holds whole images and does not notice missing
// bytes, so it gets each row as a file of its own, with a checked header and a full palette.
#include <algorithm>
#include <cstdlib>

#define STB_IMAGE_STATIC
#define STBI_ONLY_BMP
#define STBI_NO_STDIO
#define STBI_NO_LINEAR
#define STBI_NO_SIMD
#define STBI_NO_FAILURE_STRINGS
#define STB_IMAGE_IMPLEMENTATION
#include <stb/stb_image.h>

#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

class BmpDecoder final : public Decoder {
 public:
  Status open(std::string_view file) {
    constexpr std::uint32_t kPlain = 0;
    constexpr std::uint32_t kBitMasks = 3;
    const auto field = [&](Offset at, unsigned bytes) {
      return number_at(file, at, bytes, Order::little);
    };
    const std::size_t palette_at = kInfoSize + std::size_t{field(kInfoSize, 4)};
    const std::size_t pixels_at = field(kPixelsAt, 4);
    const std::uint32_t bits = field(kBits, 2);
    const std::uint32_t compression = field(kCompression, 4);
    if (palette_at < kEnd) return broken("BMP", "OS/2 bitmaps are not supported; send a PNG");
    if (pixels_at > file.size()) return broken("BMP", "the file ends early");
    if (compression != kPlain && compression != kBitMasks)
      return broken("BMP", "compressed bitmaps are not supported; send a PNG");
    const bool has_palette = bits == 1 || bits == 4 || bits == 8;
    if (pixels_at < palette_at + (has_palette ? 4 : 0) ||
        !(has_palette || bits == 16 || bits == 24 || bits == 32)) {
      return broken("BMP", "its header is damaged");
    }

    const std::int64_t height = static_cast<std::int32_t>(field(kHeight, 4));
    size = {static_cast<std::int32_t>(field(kWidth, 4)), std::abs(height)};
    HYPS_CHECK(check_size(size));
    is_top_down_ = height < 0;
    stride_ = static_cast<std::size_t>((size.width * bits + 31) / 32 * 4);
    pixels_ = file.substr(pixels_at);
    if (pixels_.size() / stride_ < static_cast<std::size_t>(size.height))
      return broken("BMP", "the file ends early");

    header_ = file.substr(0, kEnd + (compression == kBitMasks ? 12 : 0));
    if (has_palette) {
      header_ += file.substr(palette_at, std::min<std::size_t>(pixels_at - palette_at, 1024));
      header_.resize(kEnd + (std::size_t{4} << bits));
    }
    set(kPixelsAt, header_.size());
    set(kInfoSize, kEnd - kInfoSize);
    set(kHeight, 1);
    return {};
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    std::string file = header_;
    for (std::int64_t y = 0; y < std::min(size.height, needed_rows); ++y) {
      const auto stored = static_cast<std::size_t>(is_top_down_ ? y : size.height - 1 - y);
      file.resize(header_.size());
      file += pixels_.substr(stored * stride_, stride_);
      int unused = 0;
      const std::unique_ptr<stbi_uc, void (*)(void*)> row(
          stbi_load_from_memory(reinterpret_cast<const stbi_uc*>(file.data()),
                                static_cast<int>(file.size()), &unused, &unused, &unused, 3),
          stbi_image_free);
      if (row == nullptr) return broken("BMP", "its colour format is not supported; send a PNG");
      take(row.get());
    }
    return {};
  }

 private:
  // All versions of the header have these fields. Bit masks follow them directly.
  enum Offset : std::size_t {
    kPixelsAt = 10,
    kInfoSize = 14,
    kWidth = 18,
    kHeight = 22,
    kBits = 28,
    kCompression = 30,
    kEnd = 54,
  };

  void set(Offset at, std::size_t value) {
    for (std::size_t i = 0; i < 4; ++i) header_[at + i] = static_cast<char>(value >> (8 * i));
  }

  std::string header_;  // It describes an image of one row.
  std::string_view pixels_;
  std::size_t stride_ = 0;
  bool is_top_down_ = false;
};

}  // namespace

OpenDecoder open_bmp(const Blob& bytes) {
  auto decoder = std::make_unique<BmpDecoder>();
  HYPS_CHECK(decoder->open(bytes.text()));
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
