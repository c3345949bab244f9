#include "common/vision/image/shrink.hpp"

#include <algorithm>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/exif.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/image/resize.hpp"

namespace hyps::image {

Result<std::string> shrink(const Blob& payload, std::int64_t longest_side,
                           std::int64_t most_bytes) {
  const Blob file = without_base64(payload);
  HYPS_TRY(const auto decoder, open(file, kFewestBits));
  const auto [width, height] = decoder->size;
  const std::int64_t longest = std::max(width, height);
  const auto axis = [&](std::int64_t side) {
    const std::int64_t small = std::max<std::int64_t>(1, side * longest_side / longest);
    const std::int64_t target = longest > longest_side ? small : side;
    return Axis{side, target, 0, target};
  };
  Resizer resizer(axis(width), axis(height), 3, Filter::bilinear, Direction::horizontal);
  HYPS_CHECK(read_within({most_bytes, resizer.held_bytes()}, *decoder,
                         [&](const std::uint8_t* row) { resizer.add(row); }));
  const Pixels stored = resizer.take();
  const Turn turn = turn_of(orientation_in(file));
  const Size size = upright({stored.width, stored.height}, turn);
  Pixels seen{static_cast<int>(size.width), static_cast<int>(size.height), 3, {}};
  seen.data.resize(stored.data.size());
  for (std::int64_t y = 0; y < stored.height; ++y) {
    put_row(stored.data.data() + y * stored.width * 3, y, turn, seen);
  }
  return to_jpeg({seen.width, seen.height, std::move(seen.data)});
}

}  // namespace hyps::image
