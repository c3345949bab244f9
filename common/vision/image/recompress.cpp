#include "common/vision/image/recompress.hpp"

#include <fmt/format.h>

#include "common/base/units.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/exif.hpp"
#include "common/vision/image/jpeg_writer.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {

Result<Blob> recompress(const Blob& file, std::size_t max_bytes, std::int64_t memory_bytes,
                        int stated_bits) {
  if (file.size() <= max_bytes) return file;
  const bool is_one_jpeg = is_jpeg(file) && count_jpeg_frames(file) == 1;
  if (const std::size_t end = is_one_jpeg ? end_of_jpeg(file) : file.size(); end <= max_bytes)
    return Blob::copy_of(file.text().substr(0, end));
  for (const int quality : {90, 75, 50, 25, 10}) {
    HYPS_TRY(const auto decoder, open(file, stated_bits));
    JpegWriter writer(decoder->size, orientation_in(file), quality, max_bytes);
    HYPS_CHECK(read_within({memory_bytes, 0}, *decoder, [&](const std::uint8_t* row) {
      if (!writer.add(row)) decoder->needed_rows = 0;
    }));
    if (auto jpeg = writer.finish()) return Blob::of(std::move(*jpeg));
  }
  return invalid(fmt::format("the image cannot be compressed to {}; send one with fewer pixels",
                             format_bytes(static_cast<std::int64_t>(max_bytes))));
}

}  // namespace hyps::image
