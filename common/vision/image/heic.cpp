// libheif: pictures of iPhones, and AVIF where libheif has its decoder. They come as libheif turns
// them; it holds them as a whole.
#include <libheif/heif.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

template <auto release>
struct Release {
  template <typename T>
  void operator()(T* held) const {
    release(held);
  }
};
using Context = std::unique_ptr<heif_context, Release<heif_context_free>>;
using Handle = std::unique_ptr<heif_image_handle, Release<heif_image_handle_release>>;
using Planes = std::unique_ptr<heif_image, Release<heif_image_release>>;
using Options = std::unique_ptr<heif_decoding_options, Release<heif_decoding_options_free>>;

Status check(const heif_error& error) {
  if (error.code == heif_error_Ok) return {};
  return broken("HEIC", error.message);
}

std::uint8_t sample_of(const std::uint8_t* row, std::size_t x, int bits) {
  if (bits == 8) return row[x];
  std::uint16_t wide = 0;
  std::memcpy(&wide, row + x * sizeof wide, sizeof wide);
  return static_cast<std::uint8_t>(wide >> (bits - 8));
}

// libheif's planes of one colour each as rows.
Status give_rows(const heif_image* image, const Size& size, const TakeRow& take) {
  constexpr std::array kChannels{heif_channel_R, heif_channel_G, heif_channel_B};
  std::array<const std::uint8_t*, 3> planes{};
  std::array<int, 3> strides{};
  // Some versions of libheif ignore convert_hdr_to_8bit for planar RGB.
  const int bits = heif_image_get_bits_per_pixel_range(image, heif_channel_R);
  for (std::size_t c = 0; c < kChannels.size(); ++c) {
    planes.at(c) = heif_image_get_plane_readonly(image, kChannels.at(c), &strides.at(c));
    if (planes.at(c) == nullptr || bits < 8 || bits > 16 ||
        heif_image_get_bits_per_pixel(image, kChannels.at(c)) != (bits == 8 ? 8 : 16)) {
      return broken("HEIC", "its colour format is not supported; send a JPEG");
    }
  }
  std::vector<std::uint8_t> rgb(static_cast<std::size_t>(3 * size.width));
  for (std::int64_t y = 0; y < size.height; ++y) {
    for (std::size_t i = 0; i < rgb.size(); ++i) rgb[i] = sample_of(planes[i % 3], i / 3, bits);
    take(rgb.data());
    for (std::size_t c = 0; c < planes.size(); ++c) planes.at(c) += strides.at(c);
  }
  return {};
}

class HeicDecoder final : public Decoder {
 public:
  HeicDecoder(Context context, Handle handle)
      : context_(std::move(context)), handle_(std::move(handle)) {
    size = {heif_image_handle_get_width(handle_.get()),
            heif_image_handle_get_height(handle_.get())};
    // As it is decoded, and turned or brought to 8 bits.
    const bool is_deep = heif_image_handle_get_luma_bits_per_pixel(handle_.get()) > 8;
    held_bytes = (is_deep ? 12 : 6) * size.width * size.height;
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    const Options options(heif_decoding_options_alloc());
    options->strict_decoding = 1;
    options->convert_hdr_to_8bit = 1;
    heif_image* decoded = nullptr;
    HYPS_CHECK(check(heif_decode_image(handle_.get(), &decoded, heif_colorspace_RGB,
                                       heif_chroma_444, options.get())));
    const Planes planes(decoded);
    if (heif_image_get_primary_width(decoded) != size.width ||
        heif_image_get_primary_height(decoded) != size.height) {
      return broken("HEIC", "its size differs from its header");
    }
    return give_rows(decoded, size, take);
  }

 private:
  Context context_;
  Handle handle_;
};

}  // namespace

// Still pictures say "mif1" among their brands; of phones' many the first one may be that, too.
OpenDecoder open_heic(const Blob& bytes) {
  Context context(heif_context_alloc());
  HYPS_CHECK(check(heif_context_read_from_memory_without_copy(context.get(), bytes.data(),
                                                              bytes.size(), nullptr)));
  heif_image_handle* primary = nullptr;
  HYPS_CHECK(check(heif_context_get_primary_image_handle(context.get(), &primary)));
  return OpenDecoder(std::make_unique<HeicDecoder>(std::move(context), Handle(primary)));
}

}  // namespace hyps::image
