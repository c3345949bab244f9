// libjpeg-turbo: default (accurate) transform and upsampling, so pixels equal those of PIL.
#include <algorithm>
#include <csetjmp>
#include <cstddef>
#include <cstdio>
#include <functional>
#include <system_error>
#include <utility>
// clang-format off: jpeglib.h needs size_t and FILE from the lines above, jerror.h needs jpeglib.h
#include <jerror.h>
#include <jpeglib.h>
// clang-format on

#include "common/vision/image/block_file.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

constexpr int kMaxScans = 100;
constexpr std::int64_t kMostInMemory = 16'000'000;  // of coefficients; a file takes no longer
constexpr std::size_t kMostStrayBytes = 15;         // before a marker; webcams leave one or two

// libjpeg's `client_data` is its BlockFile.
struct Decompressor : BlockFile {
  jpeg_decompress_struct info{};
  jpeg_error_mgr errors{};
  jpeg_progress_mgr progress{};
  std::jmp_buf jump{};
  char message[JMSG_LENGTH_MAX] = "";
  const JOCTET* last_skip = nullptr;  // Where libjpeg last reported skipped bytes.

  Decompressor() = default;
  ~Decompressor() { jpeg_destroy_decompress(&info); }
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;
};

Decompressor* decompressor_of(j_common_ptr info) {
  return static_cast<Decompressor*>(static_cast<BlockFile*>(info->client_data));
}

[[noreturn]] void fail(j_common_ptr info) {
  auto* self = decompressor_of(info);
  info->err->format_message(info, self->message);
  std::longjmp(self->jump, 1);
}

// Some Samsung phones write zeros into the fields of a scan that only progressive JPEGs use, which
// causes the last of these warnings.
bool is_harmless(int warning) {
  return warning == JWRN_EXTRANEOUS_DATA || warning == JWRN_JFIF_MAJOR ||
         warning == JWRN_ADOBE_XFORM || warning == JWRN_TOO_MUCH_DATA ||
         warning == JWRN_NOT_SEQUENTIAL;
}

// Counts the zero bytes that directly precede `end` or a restart marker.
std::size_t restart_padding(const JOCTET* begin, const JOCTET* end) {
  std::size_t padding = 0;
  std::size_t zeros = 0;
  for (const JOCTET* at = begin; at < end; ++at) {
    if (*at == 0) {
      ++zeros;
      continue;
    }
    if (*at == 0xFF && at + 1 < end && (*++at & 0xF8) == JPEG_RST0) padding += zeros;
    zeros = 0;
  }
  return padding + zeros;
}

// What libjpeg has just skipped, before a marker. Padding is one byte over and over; anything else
// is of the picture, which was decoded of too few: it is damaged in its middle.
bool skipped_picture(j_common_ptr info) {
  if (info->err->msg_code != JWRN_EXTRANEOUS_DATA || info->is_decompressor == FALSE) return false;
  const auto skipped = static_cast<std::size_t>(info->err->msg_parm.i[0]);
  const auto* decompress = reinterpret_cast<j_decompress_ptr>(info);
  const JOCTET* end = decompress->src->next_input_byte;
  const JOCTET* begin = std::exchange(decompressor_of(info)->last_skip, end);
  // libjpeg adds up what it has skipped in all restart intervals since its last report.
  const std::size_t padding = decompress->restart_interval > 0 ? restart_padding(begin, end) : 0;
  if (skipped <= kMostStrayBytes + padding || decompress->output_scanline == 0) return false;
  return std::adjacent_find(end - skipped, end, std::not_equal_to<>()) != end;
}

void on_message(j_common_ptr info, int level) {
  if (level < 0 && (!is_harmless(info->err->msg_code) || skipped_picture(info))) fail(info);
}

void limit_scans(j_common_ptr info) {
  const auto* decompress = reinterpret_cast<j_decompress_ptr>(info);
  // Each scan visits all pixels, so the largest images may have fewer.
  const std::int64_t pixels = std::int64_t{decompress->image_width} * decompress->image_height;
  const auto max_scans = static_cast<int>(kMaxScans * kMaxPixels / std::max(pixels, kMaxPixels));
  if (decompress->input_scan_number <= max_scans) return;
  auto* self = decompressor_of(info);
  std::snprintf(self->message, sizeof self->message, "more than %d scans", max_scans);
  std::longjmp(self->jump, 1);
}

// Runs calls of libjpeg; false if it jumped out of them. `step` and what it captures must be
// trivially destructible: a jump runs no destructor.
template <typename Step>
bool guarded(Decompressor& jpeg, const Step& step) {
  if (setjmp(jpeg.jump) != 0) return false;
  step(jpeg.info);
  return true;
}

bool read_header(Decompressor& jpeg, const Blob& bytes) {
  jpeg.info.err = jpeg_std_error(&jpeg.errors);
  jpeg.errors.error_exit = fail;
  jpeg.errors.emit_message = on_message;
  jpeg.progress.progress_monitor = limit_scans;
  jpeg.info.client_data = static_cast<BlockFile*>(&jpeg);
  const auto* data = reinterpret_cast<const unsigned char*>(bytes.data());
  jpeg.last_skip = data;
  const auto size = static_cast<unsigned long>(bytes.size());
  return guarded(jpeg, [data, size, &jpeg](jpeg_decompress_struct& info) {
    jpeg_create_decompress(&info);  // clears the struct, but for err and client_data
    info.progress = &jpeg.progress;
    jpeg_mem_src(&info, data, size);
    jpeg_read_header(&info, TRUE);
  });
}

// Adobe stores CMYK inverted, so that 255 is no ink; others follow.
void rgb_from_cmyk(const std::uint8_t* cmyk, std::uint8_t* rgb, int width) {
  for (int x = 0; x < width; ++x, cmyk += 4, rgb += 3) {
    for (int c = 0; c < 3; ++c) {
      rgb[c] = static_cast<std::uint8_t>((cmyk[c] * cmyk[3] + 127) / 255);
    }
  }
}

// Of a picture in several scans all are held until the last one; else a row of blocks at a time.
std::int64_t coefficient_bytes(jpeg_decompress_struct& info) {
  if (jpeg_has_multiple_scans(&info) == FALSE) return 0;
  std::int64_t blocks = 0;
  for (int i = 0; i < info.num_components; ++i) {
    const jpeg_component_info& component = info.comp_info[i];
    blocks += std::int64_t{component.width_in_blocks} * component.height_in_blocks;
  }
  return blocks * DCTSIZE2 * static_cast<std::int64_t>(sizeof(JCOEF));
}

bool start(Decompressor& jpeg) {
  const bool inks =
      jpeg.info.jpeg_color_space == JCS_CMYK || jpeg.info.jpeg_color_space == JCS_YCCK;
  jpeg.info.out_color_space = inks ? JCS_CMYK : JCS_RGB;
  return guarded(jpeg, [](jpeg_decompress_struct& info) { jpeg_start_decompress(&info); });
}

class JpegDecoder final : public Decoder {
 public:
  // False if the header cannot be read; why() then says why.
  bool open(const Blob& bytes) {
    if (!read_header(jpeg_, bytes)) return false;
    size = {jpeg_.info.image_width, jpeg_.info.image_height};
    skips_quickly = jpeg_has_multiple_scans(&jpeg_.info) == FALSE;
    return true;
  }
  [[nodiscard]] Error why() const {
    if (jpeg_.problem() == 0) return broken("JPEG", jpeg_.message);
    return {ErrorKind::io, "the JPEG image cannot be decoded, its temporary file failed: " +
                               std::generic_category().message(jpeg_.problem())};
  }

  bool crop(const Rect& region) override {
    left_ = static_cast<JDIMENSION>(region.x);
    top_ = static_cast<JDIMENSION>(region.y);
    size = {region.width, region.height};
    return true;
  }

  // Only exact divisors are used, so that the pixels cover the same area as before.
  void reduce_towards(const Size& needed) override {
    const auto can_halve = [](std::int64_t side, std::int64_t least) {
      return side % 2 == 0 && side / 2 >= least;
    };
    while (jpeg_.info.scale_denom < DCTSIZE && can_halve(size.width, needed.width) &&
           can_halve(size.height, needed.height) && left_ % 2 == 0 && top_ % 2 == 0) {
      reduce_by(2);
    }
  }

  void reduce_by(int divisor) override {
    jpeg_.info.scale_denom *= static_cast<unsigned>(divisor);
    left_ /= static_cast<JDIMENSION>(divisor);
    top_ /= static_cast<JDIMENSION>(divisor);
    size = {(size.width + divisor - 1) / divisor, (size.height + divisor - 1) / divisor};
  }

  Status read(const TakeRow& take, std::int64_t spare_bytes) override {
    const std::int64_t coefficients = coefficient_bytes(jpeg_.info);
    if (coefficients > std::min(spare_bytes, kMostInMemory)) {
      const Status in_file = jpeg_.take_over(jpeg_.info, coefficients);
      if (!in_file.ok() && coefficients > spare_bytes) return in_file.error();
    }
    if (!start(jpeg_) || !skip_to_region() || !read_rows(take)) return why();
    return {};
  }

 private:
  // Afterwards, `left_` is relative to the decoded columns. They include a margin, because chroma
  // is interpolated from neighbouring pixels.
  bool skip_to_region() {
    return guarded(jpeg_, [this](jpeg_decompress_struct& info) {
      constexpr JDIMENSION kMargin = 16;
      JDIMENSION first = left_ - std::min(left_, kMargin);
      const JDIMENSION end = left_ + static_cast<JDIMENSION>(size.width) + kMargin;
      JDIMENSION count = std::min(end, info.output_width) - first;
      // With larger factors, libjpeg-turbo 2.1 gives wrong pixels when it both crops and scales.
      if (std::max(info.max_h_samp_factor, info.max_v_samp_factor) <= 2) {
        jpeg_crop_scanline(&info, &first, &count);
        left_ -= first;
      }
      if (top_ > 0) jpeg_skip_scanlines(&info, top_);
    });
  }

  bool read_rows(const TakeRow& take) {
    const bool cmyk = jpeg_.info.out_color_space == JCS_CMYK;
    const int width = static_cast<int>(size.width);
    std::vector<std::uint8_t> pixels(std::size_t{jpeg_.info.output_width} * 4);
    std::vector<std::uint8_t> rgb(cmyk ? pixels.size() : 0);
    std::uint8_t* row = pixels.data();
    for (std::int64_t y = 0; y < std::min(size.height, needed_rows); ++y) {
      const bool ok = guarded(
          jpeg_, [&row](jpeg_decompress_struct& info) { jpeg_read_scanlines(&info, &row, 1); });
      if (!ok) return false;
      if (cmyk) rgb_from_cmyk(row + 4 * left_, rgb.data(), width);
      take(cmyk ? rgb.data() : row + 3 * left_);
    }
    if (jpeg_.info.output_scanline < jpeg_.info.output_height) return true;
    return guarded(jpeg_, [](jpeg_decompress_struct& info) { jpeg_finish_decompress(&info); });
  }

  Decompressor jpeg_;
  JDIMENSION left_ = 0;  // The region's corner, in decoded pixels.
  JDIMENSION top_ = 0;
};

}  // namespace

OpenDecoder open_jpeg(const Blob& bytes) {
  auto decoder = std::make_unique<JpegDecoder>();
  if (!decoder->open(bytes)) return decoder->why();
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
