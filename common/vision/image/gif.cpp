// Decodes the first frame of a GIF with giflib. As in a PNG, a transparent pixel keeps its colour.
#include <gif_lib.h>

#include <algorithm>
#include <cstring>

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
    if (gif_ == nullptr || !find_frame())
      return broken("GIF", "its header is damaged or ends early");
    const GifImageDesc& frame = gif_->Image;
    palette_ = frame.ColorMap != nullptr ? frame.ColorMap : gif_->SColorMap;
    if (palette_ == nullptr || frame.Width < 1 || frame.Height < 1)
      return broken("GIF", "its first frame has no pixels or no colours");
    size = {std::max(gif_->SWidth, frame.Left + frame.Width),
            std::max(gif_->SHeight, frame.Top + frame.Height)};
    held_bytes = std::int64_t{frame.Width} * frame.Height;
    return {};
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    static_assert(sizeof(GifColorType) == 3);
    const GifImageDesc& frame = gif_->Image;
    std::vector<GifPixelType> indices(static_cast<std::size_t>(held_bytes));
    if (!read_frame(indices.data()) || std::ranges::max(indices) >= palette_->ColorCount)
      return broken("GIF", "its data is damaged or ends early");
    std::vector<GifColorType> row;
    for (std::int64_t y = 0; y < size.height; ++y) {
      row.assign(static_cast<std::size_t>(size.width), background());
      if (y >= frame.Top && y < frame.Top + frame.Height) {
        const GifPixelType* first = indices.data() + (y - frame.Top) * frame.Width;
        std::transform(first, first + frame.Width, row.begin() + frame.Left,
                       [this](GifPixelType index) { return palette_->Colors[index]; });
      }
      take(reinterpret_cast<const std::uint8_t*>(row.data()));
    }
    return {};
  }

 private:
  static int take_bytes(GifFileType* gif, GifByteType* target, int wanted) {
    auto& rest = *static_cast<std::string_view*>(gif->UserData);
    const std::size_t count =
        rest.copy(reinterpret_cast<char*>(target), static_cast<std::size_t>(wanted));
    rest.remove_prefix(count);
    return static_cast<int>(count);
  }

  // Skips the extensions before the first frame, and reads that frame's header.
  bool find_frame() {
    GifRecordType type = UNDEFINED_RECORD_TYPE;
    while (DGifGetRecordType(gif_, &type) == GIF_OK && type == EXTENSION_RECORD_TYPE) {
      int code = 0;
      GifByteType* block = nullptr;
      if (DGifGetExtension(gif_, &code, &block) != GIF_OK) return false;
      while (block != nullptr) {
        if (DGifGetExtensionNext(gif_, &block) != GIF_OK) return false;
      }
    }
    return type == IMAGE_DESC_RECORD_TYPE && DGifGetImageDesc(gif_) == GIF_OK;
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

  // The colour around a frame that is smaller than the image.
  [[nodiscard]] GifColorType background() const {
    const ColorMapObject* global = gif_->SColorMap;
    const bool is_known = global != nullptr && gif_->SBackGroundColor < global->ColorCount;
    return is_known ? global->Colors[gif_->SBackGroundColor] : GifColorType{};
  }

  std::string_view rest_;  // giflib has not read these bytes yet.
  GifFileType* gif_ = nullptr;
  const ColorMapObject* palette_ = nullptr;
};

}  // namespace

OpenDecoder open_gif(const Blob& bytes) {
  auto decoder = std::make_unique<GifDecoder>(bytes);
  HYPS_CHECK(decoder->open());
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
