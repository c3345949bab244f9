// One decoder for each file format; open() chooses. Opening one reads the header; the pixels follow
// row by row, so that a picture need not be in memory as a whole.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/blob.hpp"
#include "common/vision/image/region.hpp"
#include "common/vision/image/turn.hpp"

namespace hyps::image {

// An image that is read row by row may be larger than one that decode() returns.
inline constexpr std::int64_t kMaxStreamedPixels = 256'000'000;
inline constexpr const char* kReadableFormats = "JPEG, PNG, WebP, HEIC, TIFF, BMP, GIF, PNM";
inline constexpr const char* kCameraRaw = "camera RAW";
// In place of Preprocess::bits, for images that people look at: the fewest bits that hold the
// samples.
inline constexpr int kFewestBits = -1;

using TakeRow = std::function<void(const std::uint8_t* rgb)>;

class Decoder {
 public:
  virtual ~Decoder() = default;
  // Gives all rows as they are stored, from above, once. Up to `spare_bytes` of memory may be taken
  // besides `held_bytes`, where that is faster.
  virtual Status read(const TakeRow& take, std::int64_t spare_bytes) = 0;

  // Reduces `size`, though not below `needed`, if that makes decoding faster.
  virtual void reduce_towards(const Size& /*needed*/) {}
  // Reduces the whole image as reduce_towards() reduced a region of it. Sides are rounded up.
  virtual void reduce_by(int /*divisor*/) {}

  // Makes `region` of the stored image the whole image, if the format can skip the rest.
  virtual bool crop(const Rect& /*region*/) { return false; }

  Size size;
  std::int64_t needed_rows = kMaxSide;  // read() may stop after this many.
  std::int64_t held_bytes = 0;          // while it reads, besides a few rows
  bool skips_quickly = false;           // A region costs much less than the whole image.
  int stated_bits = 0;                  // Preprocess::bits, or kFewestBits.
};
using OpenDecoder = Result<std::unique_ptr<Decoder>>;

bool is_bmp(const Blob& bytes);
bool is_gif(const Blob& bytes);
bool is_heic(const Blob& bytes);
bool is_jpeg(const Blob& bytes);
bool is_png(const Blob& bytes);
bool is_pnm(const Blob& bytes);   // PBM, PGM or PPM
bool is_tiff(const Blob& bytes);  // So are most RAW files, which open_tiff() refuses.
bool is_webp(const Blob& bytes);
// The name of the image's format if it is known but has no decoder, and otherwise nullptr.
const char* unreadable_format(const Blob& bytes);
// The data of a PNG file's first chunk of this name. It is empty if there is none.
std::string_view png_chunk(std::string_view file, std::string_view name);

// REQUIRES: is_jpeg(bytes), and so on; `bytes` live as long as the decoder.
OpenDecoder open_bmp(const Blob& bytes);
OpenDecoder open_gif(const Blob& bytes);
OpenDecoder open_heic(const Blob& bytes);
OpenDecoder open_jpeg(const Blob& bytes);
OpenDecoder open_png(const Blob& bytes);
OpenDecoder open_pnm(const Blob& bytes);
OpenDecoder open_tiff(const Blob& bytes);
OpenDecoder open_webp(const Blob& bytes);

// Errors: invalid, if it is no image, or larger than kMaxStreamedPixels or kMaxSide.
OpenDecoder open(const Blob& bytes, int stated_bits = 0);
Status check_size(const Size& size, std::int64_t max_pixels = kMaxStreamedPixels);

// For all, in bytes: what there is, and what the caller takes for the rows.
struct Memory {
  std::int64_t most = kNoLimit;
  std::int64_t taken = 0;
};
// Reads all rows, or says how much memory that needs before any is taken.
Status read_within(const Memory& memory, Decoder& decoder, const TakeRow& take);

// Like preprocess() of a file. `orientation` is 1 unless the settings turn the image.
Result<Prepared> prepare(Decoder& decoder, int orientation, const Preprocess& settings,
                         const cnn::Value& input, std::int64_t most_bytes,
                         const cnn::Region& part = {});

inline Error broken(const char* format, const std::string& why) {
  return {ErrorKind::invalid, std::string("the ") + format + " image cannot be decoded: " + why};
}

// A job has one result, so all images but one would be lost. `command` splits the file.
inline Error several_images(const char* format, std::size_t count, const char* parts,
                            const char* command) {
  return invalid(std::string("the ") + format + " file has " + std::to_string(count) + " " + parts +
                 ", but hyps takes one image per file; split it with `" + command + "`");
}

inline Error unreadable(const char* format) {
  return invalid(std::string("the image is in the ") + format +
                 " format, which hyps cannot read; convert it to JPEG");
}

}  // namespace hyps::image
