#include "common/vision/image/cut_out.hpp"

#include "common/vision/image/decoders.hpp"

namespace hyps::image {

Result<std::string> cut_out(const Blob& file, const Rect& part) {
  HYPS_TRY(const auto decoder, open(file));
  if (std::min(part.x, part.y) < 0 || part.x + part.width > decoder->size.width ||
      part.y + part.height > decoder->size.height) {
    return invalid("the part is not inside the image");
  }
  Image image{part.width, part.height, {}};
  const std::ptrdiff_t left = std::ptrdiff_t{3} * part.x;
  const std::ptrdiff_t right = left + std::ptrdiff_t{3} * part.width;
  int y = 0;
  HYPS_CHECK(read_within({}, *decoder, [&](const std::uint8_t* row) {
    if (y >= part.y && y < part.y + part.height) {
      image.rgb.insert(image.rgb.end(), row + left, row + right);
    }
    ++y;
  }));
  return to_jpeg(image);
}

}  // namespace hyps::image
