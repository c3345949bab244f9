// Decodes GIF files of one frame with giflib.
#include <gif_lib.h>

#include <algorithm>
#include <cstring>

#include "common/vision/image/alpha.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

class GifDecoder final : public Decoder {
 public:
  explicit GifDecoder(const Blob& bytes) : rest_(bytes.text()) {}
  ~GifDecoder() override {
    if (gif_ != nullptr) DGifCloseFile(gif_, nullptr);
  }
  GifDecoder(const GifDecoder&) = delete;
  GifDecoder& operator=(const GifDecoder&) = delete;

  Status open() {
    gif_ = DGifOpen(&rest_, take_bytes, nullptr);
    if (gif_ == nullptr || !find_frame(control_))
      return broken("GIF", "its header is damaged or ends early");
    const GifImageDesc& frame = gif_->Image;
    if (palette() == nullptr || frame.Width < 1 || frame.Height < 1)
      return broken("GIF", "its first frame has no pixels or no colours");
    size = {std::max(gif_->SWidth, frame.Left + frame.Width),
            std::max(gif_->SHeight, frame.Top + frame.Height)};
    held_bytes = std::int64_t{frame.Width} * frame.Height;
    return {};
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    const GifImageDesc& frame = gif_->Image;
    std::vector<GifPixelType> indices(static_cast<std::size_t>(held_bytes));
    const auto has_colour = [this](GifPixelType index) {
      return index < palette()->ColorCount || index == control_.TransparentColor;
    };
    if (!read_frame(indices.data()) || !std::ranges::all_of(indices, has_colour))
      return broken("GIF", "its data is damaged or ends early");
    std::vector<Rgba> row;
    for (std::int64_t y = 0; y < size.height; ++y) {
      row.assign(static_cast<std::size_t>(size.width), background());
      if (y >= frame.Top && y < frame.Top + frame.Height) {
        const GifPixelType* first = indices.data() + (y - frame.Top) * frame.Width;
        std::transform(first, first + frame.Width, row.begin() + frame.Left, [this](int index) {
          return index == control_.TransparentColor ? Rgba{} : Rgba{palette()->Colors[index], 255};
        });
      }
      auto* pixels = reinterpret_cast<std::uint8_t*>(row.data());
      lay_on_white(pixels, row.size(), Alpha::straight);
      take(pixels);
    }
    return {};
  }

  // Skips the frames without unpacking them, after which the decoder cannot read.
  std::size_t count_frames() {
    std::size_t count = 1;
    for (GraphicsControlBlock control{}; skip_frame() && find_frame(control);) ++count;
    return count;
  }

 private:
  struct Rgba {
    GifColorType colour;
    GifByteType alpha;
  };
  static_assert(sizeof(Rgba) == 4);

  static int take_bytes(GifFileType* gif, GifByteType* target, int wanted) {
    auto& rest = *static_cast<std::string_view*>(gif->UserData);
    const std::size_t count =
        rest.copy(reinterpret_cast<char*>(target), static_cast<std::size_t>(wanted));
    rest.remove_prefix(count);
    return static_cast<int>(count);
  }

  // Skips the extensions before the next frame, apart from its `control`, and reads its header.
  bool find_frame(GraphicsControlBlock& control) {
    GifRecordType type = UNDEFINED_RECORD_TYPE;
    while (DGifGetRecordType(gif_, &type) == GIF_OK && type == EXTENSION_RECORD_TYPE) {
      int code = 0;
      GifByteType* block = nullptr;
      if (DGifGetExtension(gif_, &code, &block) != GIF_OK) return false;
      if (code == GRAPHICS_EXT_FUNC_CODE && block != nullptr)
        DGifExtensionToGCB(block[0], block + 1, &control);
      while (block != nullptr) {
        if (DGifGetExtensionNext(gif_, &block) != GIF_OK) return false;
      }
    }
    return type == IMAGE_DESC_RECORD_TYPE && DGifGetImageHeader(gif_) == GIF_OK;
  }

  bool skip_frame() {
    GifByteType* block = nullptr;
    while (DGifGetCodeNext(gif_, &block) == GIF_OK) {
      if (block == nullptr) return true;
    }
    return false;
  }

  bool read_frame(GifPixelType* indices) {
    const GifImageDesc& frame = gif_->Image;
    const auto read_rows = [&](std::int64_t first, std::int64_t step) {
      for (std::int64_t y = first; y < frame.Height; y += step) {
        if (DGifGetLine(gif_, indices + y * frame.Width, frame.Width) != GIF_OK) return false;
      }
      return true;
    };
    if (!frame.Interlace) return read_rows(0, 1);
    return read_rows(0, 8) && read_rows(4, 8) && read_rows(2, 4) && read_rows(1, 2);
  }

  [[nodiscard]] const ColorMapObject* palette() const {
    return gif_->Image.ColorMap != nullptr ? gif_->Image.ColorMap : gif_->SColorMap;
  }

  // What surrounds a frame that is smaller than the image. It is transparent if the frame can be.
  [[nodiscard]] Rgba background() const {
    const ColorMapObject* global = gif_->SColorMap;
    const bool is_opaque = control_.TransparentColor == NO_TRANSPARENT_COLOR && global != nullptr &&
                           gif_->SBackGroundColor < global->ColorCount;
    return is_opaque ? Rgba{global->Colors[gif_->SBackGroundColor], 255} : Rgba{};
  }

  std::string_view rest_;  // giflib has not read these bytes yet.
  GifFileType* gif_ = nullptr;
  GraphicsControlBlock control_{DISPOSAL_UNSPECIFIED, false, 0, NO_TRANSPARENT_COLOR};
};

}  // namespace

OpenDecoder open_gif(const Blob& bytes) {
  GifDecoder counter(bytes);
  HYPS_CHECK(counter.open());
  if (const std::size_t frames = counter.count_frames(); frames > 1)
    return several_images("GIF", frames, "frames", "convert FILE -coalesce %d.png");
  auto decoder = std::make_unique<GifDecoder>(bytes);
  HYPS_CHECK(decoder->open());
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
