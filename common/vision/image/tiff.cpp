// Decodes a TIFF file of one page with libtiff, a strip or a row of tiles at a time.
#include <fmt/format.h>
#include <tiffio.h>

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <optional>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/tiff_directory.hpp"
#include "common/vision/image/tiff_samples.hpp"

namespace hyps::image {
namespace {

// Most RAW formats are TIFF files whose first page is only a small preview.
Status check_not_raw(std::string_view file, const std::vector<TiffEntry>& entries) {
  constexpr std::uint32_t kLinearRaw = 34892;
  const auto has = [&](std::uint32_t tag) {
    return std::ranges::count(entries, tag, &TiffEntry::tag) > 0;
  };
  const std::string_view mark = file.substr(std::min<std::size_t>(8, file.size()));
  const std::uint32_t colours = tiff_value(entries, TIFFTAG_PHOTOMETRIC);
  const bool is_preview = (tiff_value(entries, TIFFTAG_SUBFILETYPE) & FILETYPE_REDUCEDIMAGE) != 0;
  if (mark.starts_with("CR\2") || mark.starts_with("IIII") || has(TIFFTAG_DNGVERSION) ||
      colours == PHOTOMETRIC_CFA || colours == kLinearRaw ||
      (has(TIFFTAG_MAKE) && (is_preview || !has(TIFFTAG_IMAGEWIDTH)))) {
    return unreadable(kCameraRaw);
  }
  return is_preview ? broken("TIFF", "its first page is only a preview") : Status();
}

// libtiff keeps a copy of each tag's values, even if thousands of tags name the same bytes.
Status check_tag_sizes(std::string_view file, const std::vector<TiffEntry>& entries) {
  std::uint64_t total = 0;
  for (const TiffEntry& entry : entries) {
    if (entry.type > TIFF_IFD8 || entry.count > file.size()) continue;  // libtiff skips it.
    const int width = TIFFDataWidth(static_cast<TIFFDataType>(entry.type));
    const std::uint64_t bytes = entry.count * static_cast<std::uint64_t>(width);
    if (bytes <= file.size()) total += bytes;
  }
  return total > 2 * file.size() ? broken("TIFF", "its tags overlap") : Status();
}

// libtiff's other codecs allocate memory that the header does not show.
bool is_common_compression(int compression) {
  constexpr std::array kCommon{
      COMPRESSION_NONE,      COMPRESSION_CCITTRLE, COMPRESSION_CCITTFAX3,
      COMPRESSION_CCITTFAX4, COMPRESSION_LZW,      COMPRESSION_JPEG,
      COMPRESSION_PACKBITS,  COMPRESSION_DEFLATE,  COMPRESSION_ADOBE_DEFLATE};
  return std::ranges::count(kCommon, compression) > 0;
}

// A file in memory, as libtiff accesses it.
struct TiffSource {
  std::string_view bytes;
  toff_t position = 0;

  static TiffSource& of(thandle_t handle) { return *static_cast<TiffSource*>(handle); }
  static toff_t size(thandle_t handle) { return of(handle).bytes.size(); }
  static tmsize_t read(thandle_t handle, void* target, tmsize_t wanted) {
    TiffSource& self = of(handle);
    if (self.position >= self.bytes.size()) return 0;
    const std::size_t count = self.bytes.copy(static_cast<char*>(target),
                                              static_cast<std::size_t>(wanted), self.position);
    self.position += count;
    return static_cast<tmsize_t>(count);
  }
  static toff_t seek(thandle_t handle, toff_t offset, int origin) {
    TiffSource& self = of(handle);
    if (origin != SEEK_CUR) self.position = origin == SEEK_END ? self.bytes.size() : 0;
    return self.position += offset;
  }
  static int map(thandle_t handle, void** begin, toff_t* count) {
    *begin = const_cast<char*>(of(handle).bytes.data());
    *count = size(handle);
    return 1;
  }
  static tmsize_t write(thandle_t /*handle*/, void* /*source*/, tmsize_t /*count*/) { return -1; }
  static void unmap(thandle_t /*handle*/, void* /*begin*/, toff_t /*count*/) {}
  static int close(thandle_t /*handle*/) { return 0; }
};

class TiffDecoder final : public Decoder {
 public:
  explicit TiffDecoder(const Blob& bytes) : file_(bytes), source_{bytes.text()} {}
  ~TiffDecoder() override {
    TIFFRGBAImageEnd(&image_);
    if (tiff_ != nullptr) TIFFClose(tiff_);
  }
  TiffDecoder(const TiffDecoder&) = delete;
  TiffDecoder& operator=(const TiffDecoder&) = delete;

  Status open(bool lists_extra_samples) {
    TIFFOpenOptions* options = TIFFOpenOptionsAlloc();
    TIFFOpenOptionsSetErrorHandlerExtR(options, on_error, this);
    TIFFOpenOptionsSetWarningHandlerExtR(options, on_warning, this);
    tiff_ = TIFFClientOpenExt("file", "r", &source_, TiffSource::read, TiffSource::write,
                              TiffSource::seek, TiffSource::close, TiffSource::size,
                              TiffSource::map, TiffSource::unmap, options);
    TIFFOpenOptionsFree(options);
    if (tiff_ == nullptr) return why();
    if (const int method = field(TIFFTAG_COMPRESSION); !is_common_compression(method))
      return broken("TIFF", fmt::format("its compression {} is not supported; use LZW", method));
    HYPS_CHECK(check_sample_type());
    size = {long_field(TIFFTAG_IMAGEWIDTH), long_field(TIFFTAG_IMAGELENGTH)};
    HYPS_CHECK(check_size(size));
    HYPS_TRY(const TiffBlock block, measure_block());
    samples_ = TiffSamples::open(tiff_, alpha(lists_extra_samples), size, block);
    if (!samples_) return open_rgba();
    held_bytes = static_cast<std::int64_t>(samples_->held_bytes());
    return {};
  }

  Status read(const TakeRow& take, std::int64_t spare_bytes) override {
    // The JPEG, fax and PackBits codecs only warn of damage. LZW warns of old dialects.
    fails_on_warnings_ = field(TIFFTAG_COMPRESSION) != COMPRESSION_LZW;
    problem_.clear();
    if (!samples_) return read_rgba(take, spare_bytes);
    const auto read_samples = [this](const TakeSamples& take_samples) {
      return samples_->read(take_samples, std::bind_front(&TiffDecoder::check_read, this));
    };
    return convert_rows(*this, samples_->format(), read_samples, take);
  }

 private:
  static constexpr std::int64_t kRowStep = 16;  // A band must not split subsampled chroma.

  Status open_rgba() {
    std::array<char, 1024> message{};
    if (TIFFRGBAImageBegin(&image_, tiff_, /*stop=*/1, message.data()) == 0)
      return broken("TIFF", message.data());
    image_.req_orientation = image_.orientation;  // The caller rotates the image.
    // That call can change the size of a block, by having libjpeg convert the colours.
    HYPS_TRY(const TiffBlock block, measure_block());
    // libtiff garbles some tiles if it has to clip them, so it gets whole tiles to fill.
    image_.width = (image_.width + block.columns - 1) / block.columns * block.columns;
    block_rows_ = std::min<std::int64_t>(block.rows, size.height);
    const int planes = image_.isContig != 0 ? 1 : 4;
    held_bytes =
        planes * static_cast<std::int64_t>(block.bytes) + 4 * min_band_rows() * image_.width;
    return {};
  }

  Status read_rgba(const TakeRow& take, std::int64_t spare_bytes) {
    const std::int64_t stride = image_.width;
    const std::int64_t more_rows = spare_bytes / (4 * stride) / kRowStep * kRowStep;
    const std::int64_t band = std::min(block_rows_, min_band_rows() + more_rows);
    std::vector<std::uint32_t> pixels(static_cast<std::size_t>(band * stride));
    std::vector<std::uint8_t> rgb(static_cast<std::size_t>(3 * size.width));
    for (std::int64_t top = 0; top < std::min(size.height, needed_rows); top += band) {
      const std::int64_t rows = std::min(band, size.height - top);
      image_.row_offset = static_cast<int>(top);
      const int is_read =
          TIFFRGBAImageGet(&image_, pixels.data(), image_.width, static_cast<std::uint32_t>(rows));
      HYPS_CHECK(check_read(is_read != 0));
      for (std::int64_t y = 0; y < rows; ++y) {
        const std::uint32_t* pixel = pixels.data() + y * stride;
        for (std::size_t i = 0; i < rgb.size(); ++pixel) {
          for (const unsigned shift : {0U, 8U, 16U})
            rgb[i++] = static_cast<std::uint8_t>(*pixel >> shift);
        }
        take(rgb.data());
      }
    }
    return {};
  }

  __attribute__((format(printf, 4, 0))) static int on_error(TIFF* /*tiff*/, void* decoder,
                                                            const char* /*module*/,
                                                            const char* format, va_list values) {
    std::array<char, 200> text{};
    std::vsnprintf(text.data(), text.size(), format, values);
    static_cast<TiffDecoder*>(decoder)->problem_ = text.data();
    return 1;
  }
  __attribute__((format(printf, 4, 0))) static int on_warning(TIFF* tiff, void* decoder,
                                                              const char* module,
                                                              const char* format, va_list values) {
    const auto& self = *static_cast<TiffDecoder*>(decoder);
    const bool is_of_jpeg_header = module != nullptr && std::strcmp(module, "JPEGPreDecode") == 0;
    if (!self.fails_on_warnings_ || (is_of_jpeg_header && self.is_at_tall_jpeg())) return 1;
    return on_error(tiff, decoder, module, format, values);
  }

  [[nodiscard]] Error why() const {
    return broken("TIFF", problem_.empty() ? "it is damaged or ends early" : problem_);
  }

  [[nodiscard]] Status check_read(bool is_read) const {
    return is_read && problem_.empty() ? Status() : why();
  }

  [[nodiscard]] int field(std::uint32_t tag) const { return tiff_field(tiff_, tag); }

  [[nodiscard]] std::uint32_t long_field(std::uint32_t tag) const {
    std::uint32_t value = 0;
    TIFFGetFieldDefaulted(tiff_, tag, &value);
    return value;
  }

  // Some scanners give the last strip's JPEG the full height. libtiff warns of that, as it does of
  // a JPEG that is too small.
  [[nodiscard]] bool is_at_tall_jpeg() const {
    if (TIFFIsTiled(tiff_) != 0) return false;
    const std::uint32_t strip = TIFFCurrentStrip(tiff_);
    const std::uint64_t at = TIFFGetStrileOffset(tiff_, strip);
    if (at >= file_.size()) return false;
    const Blob rest = file_.slice(at, file_.size() - at);
    if (!is_jpeg(rest)) return false;
    const auto jpeg = open_jpeg(rest);
    return jpeg && (*jpeg)->skips_quickly && (*jpeg)->size.width == size.width &&
           (*jpeg)->size.height == long_field(TIFFTAG_ROWSPERSTRIP);
  }

  [[nodiscard]] Status check_sample_type() const {
    const int bits = field(TIFFTAG_BITSPERSAMPLE);
    const int kind = field(TIFFTAG_SAMPLEFORMAT);
    const bool is_unsigned = kind == SAMPLEFORMAT_UINT || kind == SAMPLEFORMAT_VOID;
    if (is_unsigned && bits >= 1 && bits <= 16) return {};
    if (bits == 32 && (is_unsigned || kind == SAMPLEFORMAT_INT || kind == SAMPLEFORMAT_IEEEFP))
      return {};
    return broken(
        "TIFF",
        "its samples are not unsigned integers of up to 16 bits, or 32-bit integers or floats");
  }

  // OpenCV writes RGBA without saying what the fourth sample is.
  [[nodiscard]] Alpha alpha(bool lists_extra_samples) const {
    if (!lists_extra_samples) {
      const bool is_rgba =
          field(TIFFTAG_PHOTOMETRIC) == PHOTOMETRIC_RGB && field(TIFFTAG_SAMPLESPERPIXEL) == 4;
      return is_rgba ? Alpha::straight : Alpha::none;
    }
    std::uint16_t count = 0;
    std::uint16_t* kinds = nullptr;
    if (TIFFGetField(tiff_, TIFFTAG_EXTRASAMPLES, &count, &kinds) == 0 || count == 0)
      return Alpha::none;
    if (kinds[0] == EXTRASAMPLE_ASSOCALPHA) return Alpha::premultiplied;
    return kinds[0] == EXTRASAMPLE_UNASSALPHA ? Alpha::straight : Alpha::none;
  }

  [[nodiscard]] Result<TiffBlock> measure_block() const {
    constexpr std::uint64_t kMaxUnpackedBytes = 8 * kMaxStreamedPixels;
    const bool is_tiled = TIFFIsTiled(tiff_) != 0;
    const std::uint32_t count = is_tiled ? TIFFNumberOfTiles(tiff_) : TIFFNumberOfStrips(tiff_);
    const TiffBlock block{long_field(is_tiled ? TIFFTAG_TILEWIDTH : TIFFTAG_IMAGEWIDTH),
                          long_field(is_tiled ? TIFFTAG_TILELENGTH : TIFFTAG_ROWSPERSTRIP),
                          is_tiled ? TIFFTileSize64(tiff_) : TIFFStripSize64(tiff_)};
    if (block.bytes == 0 || count == 0 || block.bytes > kMaxUnpackedBytes / count ||
        block.rows == 0 || block.columns == 0 || block.columns > kMaxSide) {
      return broken("TIFF", "its strips or tiles are empty or too large");
    }
    return block;
  }

  // Each band decodes its block from the top, so a block has at most eight of them.
  [[nodiscard]] std::int64_t min_band_rows() const {
    return std::min(block_rows_, (block_rows_ / 8 / kRowStep + 1) * kRowStep);
  }

  const Blob& file_;
  TiffSource source_;
  TIFF* tiff_ = nullptr;
  std::optional<TiffSamples> samples_;  // Without it, libtiff converts the pixels, with `image_`.
  TIFFRGBAImage image_{};
  std::int64_t block_rows_ = 0;
  bool fails_on_warnings_ = false;
  std::string problem_;  // libtiff's latest message.
};

}  // namespace

OpenDecoder open_tiff(const Blob& bytes) {
  const std::vector<TiffEntry> entries = first_tiff_directory(bytes.text());
  HYPS_CHECK(check_not_raw(bytes.text(), entries));
  HYPS_CHECK(check_tag_sizes(bytes.text(), entries));
  const std::optional<std::size_t> pages = count_tiff_pages(bytes.text());
  if (!pages) return broken("TIFF", "its list of pages is damaged or ends early");
  if (*pages > 1) return several_images("TIFF", *pages, "pages", "tiffsplit FILE");
  auto decoder = std::make_unique<TiffDecoder>(bytes);
  HYPS_CHECK(decoder->open(std::ranges::count(entries, TIFFTAG_EXTRASAMPLES, &TiffEntry::tag) > 0));
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
