#include "common/vision/image/region.hpp"

#include <fmt/format.h>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/exif.hpp"
#include "common/vision/image/kept_images.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {
namespace {

// Crops the rows of a decoder that cannot do so itself.
class CroppingDecoder final : public Decoder {
 public:
  CroppingDecoder(Decoder& whole, const Rect& region) : whole_(whole), region_(region) {
    size = {region.width, region.height};
    held_bytes = whole.held_bytes;
    stated_bits = whole.stated_bits;
  }

  Status read(const TakeRow& take, std::int64_t spare_bytes) override {
    whole_.needed_rows = region_.y + region_.height;
    std::int64_t y = 0;
    const auto take_inside = [&](const std::uint8_t* row) {
      if (y >= region_.y && y < whole_.needed_rows) take(row + 3 * region_.x);
      ++y;
    };
    return whole_.read(take_inside, spare_bytes);
  }

 private:
  Decoder& whole_;
  Rect region_;
};

// Gives the same rows as a decoder of one region, from the kept image if possible.
class KeepingDecoder final : public Decoder {
 public:
  KeepingDecoder(Decoder& direct, const Rect& region, const Blob& file, KeptImages& kept)
      : direct_(direct), region_(region), file_(file), kept_(kept) {
    size = direct.size;
    held_bytes = direct.held_bytes;
  }

  void reduce_towards(const Size& needed) override {
    direct_.reduce_towards(needed);
    size = direct_.size;
  }

  Status read(const TakeRow& take, std::int64_t spare_bytes) override {
    const int divisor = region_.width / static_cast<int>(size.width);
    const Rect reduced{region_.x / divisor, region_.y / divisor, region_.width / divisor,
                       region_.height / divisor};
    HYPS_TRY(const bool was_kept,
             kept_.read(file_, direct_.stated_bits, divisor, reduced, take, spare_bytes));
    return was_kept ? Status() : direct_.read(take, spare_bytes);
  }

 private:
  Decoder& direct_;
  Rect region_;
  const Blob& file_;
  KeptImages& kept_;
};

Rect as_stored(Rect region, const Size& seen, const Turn& turn) {
  if (turn.mirrors_x) region.x = static_cast<int>(seen.width) - region.x - region.width;
  if (turn.mirrors_y) region.y = static_cast<int>(seen.height) - region.y - region.height;
  return turn.swaps ? Rect{region.y, region.x, region.height, region.width} : region;
}

}  // namespace

Result<Rect> bounds_of(const Blob& file, bool upright) {
  const Blob bytes = without_base64(file);
  HYPS_TRY(const auto decoder, open(bytes));
  const Size seen = image::upright(decoder->size, turn_of(upright ? orientation_in(bytes) : 1));
  return Rect{0, 0, static_cast<int>(seen.width), static_cast<int>(seen.height)};
}

Result<Prepared> preprocess_region(const Blob& file, const Rect& region, const Preprocess& settings,
                                   const cnn::Value& input, std::int64_t most_bytes,
                                   KeptImages* kept) {
  const Blob bytes = without_base64(file);
  HYPS_TRY(const auto decoder, open(bytes, settings.bits));
  const int orientation = settings.upright ? orientation_in(bytes) : 1;
  const Size seen = upright(decoder->size, turn_of(orientation));
  if (region.x < 0 || region.y < 0 || region.width < 1 || region.height < 1 ||
      region.width > seen.width - region.x || region.height > seen.height - region.y) {
    return invalid(fmt::format("the region of {}x{} pixels at {},{} is not inside the {}x{} image",
                               region.width, region.height, region.x, region.y, seen.width,
                               seen.height));
  }
  const Rect stored = as_stored(region, seen, turn_of(orientation));
  CroppingDecoder cropping(*decoder, stored);
  Decoder& direct = decoder->crop(stored) ? *decoder : cropping;
  if (kept == nullptr || decoder->skips_quickly) {
    return prepare(direct, orientation, settings, input, most_bytes);
  }
  KeepingDecoder keeping(direct, stored, bytes, *kept);
  return prepare(keeping, orientation, settings, input, most_bytes);
}

}  // namespace hyps::image
