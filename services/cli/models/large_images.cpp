#include "services/cli/models/large_images.hpp"

#include <fmt/format.h>

#include "common/vision/image/image.hpp"
#include "common/vision/image/recompress.hpp"

namespace hyps::cli {

Result<Blob> fit_for_sending(const Blob& input, int stated_bits) {
  constexpr std::size_t kMaxSentBytes = 16U << 20U;
  constexpr std::int64_t kDecodingBytes = 320 << 20;  // It suffices for a HEIC of 50 megapixels.
  if (input.size() > kMaxSentBytes && !image::looks_like_image(input)) {
    return invalid(fmt::format("the input has {} bytes, and only an image may have more than {}",
                               input.size(), kMaxSentBytes));
  }
  return image::recompress(input, kMaxSentBytes, kDecodingBytes, stated_bits);
}

}  // namespace hyps::cli
