#include "common/vision/image/recent_formats.hpp"

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {

bool needs_recent_decoders(const Blob& payload) {
  constexpr std::int64_t kFormerMaxPixels = 64'000'000;
  constexpr std::int64_t kAlwaysAvailableBytes = 12'000'000;  // Rows need the rest of 16 MB.
  const Blob file = without_base64(payload);
  const auto opened = open(file);
  if (!opened) return false;
  const Decoder& decoder = **opened;
  return decoder.is_recent_format || decoder.held_bytes > kAlwaysAvailableBytes ||
         decoder.size.width * decoder.size.height > kFormerMaxPixels;
}

}  // namespace hyps::image
