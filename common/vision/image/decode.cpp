#include <fmt/format.h>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/exif.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {
namespace {

OpenDecoder open_any(const Blob& bytes) {
  if (const std::size_t frames = count_jpeg_frames(bytes); frames > 1)
    return several_images("JPEG", frames, "frames", "ffmpeg -f mjpeg -i FILE -c copy %d.jpg");
  if (is_jpeg(bytes)) return open_jpeg(bytes);
  if (is_png(bytes)) return open_png(bytes);
  if (is_webp(bytes)) return open_webp(bytes);
  if (is_heic(bytes)) return open_heic(bytes);
  if (is_pnm(bytes)) return open_pnm(bytes);
  if (is_tiff(bytes)) return open_tiff(bytes);
  if (is_bmp(bytes)) return open_bmp(bytes);
  if (is_gif(bytes)) return open_gif(bytes);
  if (const char* format = unreadable_format(bytes)) return unreadable(format);
  if (bytes.empty()) return Error{ErrorKind::invalid, "the image is empty: no bytes"};
  return invalid(fmt::format("these {} bytes are not an image; the formats are {}", bytes.size(),
                             kReadableFormats));
}

Result<Image> decode_turned(const Blob& bytes, const Turn& turn, std::int64_t most_bytes) {
  HYPS_TRY(const auto decoder, open(bytes, kFewestBits));
  HYPS_CHECK(check_size(decoder->size, kMaxPixels));
  const Size size = upright(decoder->size, turn);
  const std::int64_t whole = 3 * size.width * size.height;
  Pixels pixels{static_cast<int>(size.width), static_cast<int>(size.height), 3, {}};
  std::int64_t y = 0;
  HYPS_CHECK(read_within({most_bytes, whole}, *decoder, [&](const std::uint8_t* row) {
    if (y == 0) pixels.data.resize(static_cast<std::size_t>(whole));
    put_row(row, y++, turn, pixels);
  }));
  return Image{pixels.width, pixels.height, std::move(pixels.data)};
}

}  // namespace

Status check_size(const Size& size, std::int64_t max_pixels) {
  if (size.width <= 0 || size.height <= 0) {
    return Error{ErrorKind::invalid,
                 fmt::format("the image is empty: {}x{} pixels", size.width, size.height)};
  }
  if (size.width > kMaxSide || size.height > kMaxSide || size.width * size.height > max_pixels) {
    return Error{ErrorKind::invalid,
                 fmt::format("the image has {}x{} pixels; send one of at most {} million, and no "
                             "side above {}",
                             size.width, size.height, max_pixels / 1'000'000, kMaxSide)};
  }
  return {};
}

OpenDecoder open(const Blob& bytes, int stated_bits) {
  HYPS_TRY(auto decoder, open_any(bytes));
  HYPS_CHECK(check_size(decoder->size));
  decoder->stated_bits = stated_bits;
  return decoder;
}

Status read_within(const Memory& memory, Decoder& decoder, const TakeRow& take) {
  const std::int64_t needed = memory.taken + decoder.held_bytes;
  if (needed > memory.most) {
    constexpr double kMega = 1e6;
    return Error{
        ErrorKind::invalid,
        fmt::format("the image has {}x{} pixels and needs {:.1f} MB to be decoded, but only {:.1f} "
                    "MB are available; send it as a JPEG, or smaller, or give the safe zone more "
                    "memory",
                    decoder.size.width, decoder.size.height, static_cast<double>(needed) / kMega,
                    static_cast<double>(memory.most) / kMega),
        Error::Cause::no_memory};
  }
  return decoder.read(take, memory.most - needed);
}

Result<Image> decode(const Blob& bytes, std::int64_t most_bytes) {
  HYPS_TRY(Image image, decode_turned(bytes, {}, most_bytes));
  image.orientation = orientation_in(bytes);
  return image;
}

Result<Image> decode_upright(const Blob& bytes, std::int64_t most_bytes) {
  return decode_turned(bytes, turn_of(orientation_in(bytes)), most_bytes);
}

}  // namespace hyps::image
