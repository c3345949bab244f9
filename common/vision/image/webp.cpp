// Decodes still WebP images, lossy and lossless, with libwebp.
#include <webp/decode.h>

#include <algorithm>

#include "common/vision/image/alpha.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

constexpr std::size_t kHeadBytes = 8;  // "RIFF" and the size

const std::uint8_t* data_of(const Blob& bytes) {
  return reinterpret_cast<const std::uint8_t*>(bytes.data());
}

constexpr int kLossless = 2;

// Beside the rows: a lossless picture is held with four bytes a pixel, and written as a whole; of a
// lossy one only the alpha is held.
std::int64_t bytes_to_decode(const WebPBitstreamFeatures& features) {
  const std::int64_t pixels = std::int64_t{features.width} * features.height;
  if (features.format == kLossless) return 7 * pixels;
  return features.has_alpha != 0 ? pixels : 0;
}

// As the head says: of all behind it.
std::size_t said_bytes(const Blob& bytes) {
  std::size_t size = 0;
  for (std::size_t at = kHeadBytes; at > 4; --at) size = size << 8U | data_of(bytes)[at - 1];
  return size;
}

class WebpDecoder final : public Decoder {
 public:
  WebpDecoder(const Blob& bytes, const WebPBitstreamFeatures& features)
      : bytes_(bytes),
        is_lossless_(features.format == kLossless),
        has_alpha_(features.has_alpha != 0) {
    size = {features.width, features.height};
    held_bytes = bytes_to_decode(features);
  }

  // libwebp gives no rows, but parts of a picture: as many rows at a time as there is memory for,
  // each time decoded from the top. The colours of a part's outermost rows lack those beyond.
  Status read(const TakeRow& take, std::int64_t spare_bytes) override {
    constexpr std::int64_t kMargin = 2;
    constexpr std::int64_t kFewRows = 64;
    const std::int64_t stride = row_bytes();
    const std::int64_t rows = std::min(size.height, needed_rows + kMargin);
    const std::int64_t reserved = is_lossless_ ? 3 * size.width * size.height : 0;
    const std::int64_t most = std::max(reserved / stride + spare_bytes / stride, kFewRows);
    std::vector<std::uint8_t> rgb(static_cast<std::size_t>(std::min(most, rows) * stride));
    std::int64_t y = 0;
    while (y < std::min(size.height, needed_rows)) {
      const std::int64_t first = std::max<std::int64_t>(y - kMargin, 0) / 2 * 2;
      const std::int64_t end = std::min(first + most, rows);
      if (!decode(first, end, rgb)) return broken("WebP", "its data is damaged or ends early");
      const std::int64_t good = end == size.height ? end : end - kMargin;
      for (; y < good; ++y) {
        std::uint8_t* row = rgb.data() + (y - first) * stride;
        if (has_alpha_) lay_on_white(row, static_cast<std::size_t>(size.width), Alpha::straight);
        take(row);
      }
    }
    return {};
  }

 private:
  [[nodiscard]] std::int64_t row_bytes() const { return (has_alpha_ ? 4 : 3) * size.width; }

  [[nodiscard]] bool decode(std::int64_t first, std::int64_t end, std::vector<std::uint8_t>& rgb) {
    WebPDecoderConfig config;
    if (WebPInitDecoderConfig(&config) == 0) return false;
    config.options.use_cropping = 1;
    config.options.crop_top = static_cast<int>(first);
    config.options.crop_width = static_cast<int>(size.width);
    config.options.crop_height = static_cast<int>(end - first);
    config.output.colorspace = has_alpha_ ? MODE_RGBA : MODE_RGB;
    config.output.is_external_memory = 1;
    config.output.u.RGBA = {rgb.data(), static_cast<int>(row_bytes()), rgb.size()};
    return WebPDecode(data_of(bytes_), bytes_.size(), &config) == VP8_STATUS_OK;
  }

  const Blob& bytes_;
  bool is_lossless_;
  bool has_alpha_;
};

}  // namespace

OpenDecoder open_webp(const Blob& bytes) {
  WebPBitstreamFeatures features;
  if (WebPGetFeatures(data_of(bytes), bytes.size(), &features) != VP8_STATUS_OK) {
    return broken("WebP", "its header is damaged or ends early");
  }
  if (bytes.size() < kHeadBytes + said_bytes(bytes)) return broken("WebP", "it ends early");
  if (features.has_animation != 0)
    return broken("WebP", "it is an animation; split it with `convert FILE -coalesce %d.png`");
  return OpenDecoder(std::make_unique<WebpDecoder>(bytes, features));
}

}  // namespace hyps::image
