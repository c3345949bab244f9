// libheif: pictures of iPhones, and AVIF where libheif has its decoder. They come as libheif turns
// them; it holds them as a whole.
#include <fmt/format.h>
#include <libheif/heif.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "common/vision/image/alpha.hpp"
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

// Before version 1.18, libheif refuses a gain map that also belongs to an item of the type "tmap".
bool needs_newer_libheif(const Blob& bytes) {
  constexpr std::uint32_t kFirstWithGainMaps = 0x01'12'00'00;
  constexpr std::size_t kTypeInItem = 12;  // It is counted from the name of the item's box.
  const std::string_view file = bytes.text();
  if (heif_get_version_number() >= kFirstWithGainMaps) return false;
  for (auto at = file.find("tmap", kTypeInItem); at != std::string_view::npos;
       at = file.find("tmap", at + 1)) {
    if (file.substr(at - kTypeInItem, 4) == "infe") return true;
  }
  return false;
}

// One channel of a decoded image.
struct HeicPlane {
  const std::uint8_t* row = nullptr;
  int stride = 0;
  int bits = 0;  // Some versions of libheif ignore convert_hdr_to_8bit for planar RGB.

  [[nodiscard]] std::uint8_t at(std::size_t x) const {
    if (bits == 8) return row[x];
    std::uint16_t wide = 0;
    std::memcpy(&wide, row + x * sizeof wide, sizeof wide);
    return static_cast<std::uint8_t>(wide >> (bits - 8));
  }
};

Status give_rows(const heif_image* image, const Size& size, Alpha alpha, const TakeRow& take) {
  std::vector<HeicPlane> planes;
  for (const heif_channel channel :
       {heif_channel_R, heif_channel_G, heif_channel_B, heif_channel_Alpha}) {
    if (channel == heif_channel_Alpha && alpha == Alpha::none) break;
    HeicPlane& plane = planes.emplace_back();
    plane.row = heif_image_get_plane_readonly(image, channel, &plane.stride);
    plane.bits = heif_image_get_bits_per_pixel_range(image, channel);
    if (plane.row == nullptr || plane.bits < 8 || plane.bits > 16 ||
        heif_image_get_bits_per_pixel(image, channel) != (plane.bits == 8 ? 8 : 16) ||
        heif_image_get_width(image, channel) != size.width ||
        heif_image_get_height(image, channel) != size.height) {
      return broken("HEIC", "its colour format is not supported; send a JPEG");
    }
  }
  const auto width = static_cast<std::size_t>(size.width);
  std::vector<std::uint8_t> pixels(planes.size() * width);
  for (std::int64_t y = 0; y < size.height; ++y) {
    for (std::size_t c = 0; c < planes.size(); ++c) {
      for (std::size_t x = 0; x < width; ++x) pixels[x * planes.size() + c] = planes[c].at(x);
      planes[c].row += planes[c].stride;
    }
    if (alpha != Alpha::none) lay_on_white(pixels.data(), width, alpha);
    take(pixels.data());
  }
  return {};
}

class HeicDecoder final : public Decoder {
 public:
  HeicDecoder(Context context, Handle handle)
      : context_(std::move(context)), handle_(std::move(handle)) {
    size = {heif_image_handle_get_width(handle_.get()),
            heif_image_handle_get_height(handle_.get())};
    const std::int64_t channels = heif_image_handle_has_alpha_channel(handle_.get()) != 0 ? 4 : 3;
    // As it is decoded, and turned or brought to 8 bits.
    const bool is_deep = heif_image_handle_get_luma_bits_per_pixel(handle_.get()) > 8;
    held_bytes = (is_deep ? 4 : 2) * channels * size.width * size.height;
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
    if (heif_image_has_channel(decoded, heif_channel_Alpha) == 0)
      return give_rows(decoded, size, Alpha::none, take);
    const bool is_premultiplied = heif_image_handle_is_premultiplied_alpha(handle_.get()) != 0;
    return give_rows(decoded, size, is_premultiplied ? Alpha::premultiplied : Alpha::straight,
                     take);
  }

 private:
  Context context_;
  Handle handle_;
};

}  // namespace

// Still pictures say "mif1" among their brands; of phones' many the first one may be that, too.
OpenDecoder open_heic(const Blob& bytes) {
  Context context(heif_context_alloc());
  const Status opened = check(heif_context_read_from_memory_without_copy(
      context.get(), bytes.data(), bytes.size(), nullptr));
  if (!opened && needs_newer_libheif(bytes)) {
    return broken("HEIC", fmt::format("it has a gain map, as iPhones write since iOS 18, which "
                                      "needs libheif 1.18, and this machine has {}; use Debian 13 "
                                      "or the container image, or send a JPEG",
                                      heif_get_version()));
  }
  if (!opened) return opened.error();
  const auto* data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  if (heif_has_compatible_brand(data, static_cast<int>(bytes.size()), "msf1") == 1)
    return broken("HEIC", "it is an animation; send its frames as still images");
  // Thumbnails, tiles, depth maps and gain maps are not at the top level.
  if (const int count = heif_context_get_number_of_top_level_images(context.get()); count > 1)
    return several_images("HEIC", static_cast<std::size_t>(count), "images",
                          "heif-convert FILE image.jpg");
  heif_image_handle* primary = nullptr;
  HYPS_CHECK(check(heif_context_get_primary_image_handle(context.get(), &primary)));
  return OpenDecoder(std::make_unique<HeicDecoder>(std::move(context), Handle(primary)));
}

}  // namespace hyps::image
