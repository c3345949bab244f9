#include "common/vision/image/to_jpeg.hpp"

#include <algorithm>
#include <array>
#include <csetjmp>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
// clang-format off: jpeglib.h needs size_t and FILE from the lines above
#include <jpeglib.h>
// clang-format on

#include "common/vision/image/yuv_image.hpp"

namespace hyps::image {
namespace {

struct Compressor {
  jpeg_compress_struct info{};
  jpeg_error_mgr errors{};
  std::jmp_buf jump{};
  char message[JMSG_LENGTH_MAX] = "";
  unsigned char* bytes = nullptr;
  unsigned long size = 0;

  Compressor();
  [[nodiscard]] Result<std::string> result(bool is_complete) const {
    if (is_complete) return std::string(reinterpret_cast<const char*>(bytes), size);
    return Error{ErrorKind::invalid, std::string("the image cannot be written: ") + message};
  }
  ~Compressor() {
    jpeg_destroy_compress(&info);
    std::free(bytes);  // NOLINT(cppcoreguidelines-no-malloc): libjpeg's own
  }
};

[[noreturn]] void fail_to_write(j_common_ptr info) {
  auto* self = static_cast<Compressor*>(info->client_data);
  info->err->format_message(info, self->message);
  std::longjmp(self->jump, 1);
}

Compressor::Compressor() {
  info.err = jpeg_std_error(&errors);
  errors.error_exit = fail_to_write;
  info.client_data = this;
}

void configure(Compressor& jpeg, int width, int height, J_COLOR_SPACE colours, int quality) {
  jpeg_create_compress(&jpeg.info);
  jpeg_mem_dest(&jpeg.info, &jpeg.bytes, &jpeg.size);
  jpeg.info.image_width = static_cast<JDIMENSION>(width);
  jpeg.info.image_height = static_cast<JDIMENSION>(height);
  jpeg.info.input_components = 3;
  jpeg.info.in_color_space = colours;
  jpeg_set_defaults(&jpeg.info);
  jpeg_set_quality(&jpeg.info, quality, TRUE);
}

// Holds nothing that has a destructor: a jump would skip it. False if libjpeg failed.
bool compress(Compressor& jpeg, const Image& image, bool has_full_chroma) {
  constexpr int kQuality = 90;
  if (setjmp(jpeg.jump) != 0) return false;
  configure(jpeg, image.width, image.height, JCS_RGB, kQuality);
  if (has_full_chroma) jpeg.info.comp_info->h_samp_factor = jpeg.info.comp_info->v_samp_factor = 1;
  jpeg_start_compress(&jpeg.info, TRUE);
  while (jpeg.info.next_scanline < jpeg.info.image_height) {
    auto* row = const_cast<std::uint8_t*>(image.rgb.data()) +
                std::size_t{3} * jpeg.info.next_scanline * jpeg.info.image_width;
    jpeg_write_scanlines(&jpeg.info, &row, 1);
  }
  jpeg_finish_compress(&jpeg.info);
  return true;
}

// The rows of one plane that libjpeg takes at a time, in JPEG's range and padded to whole blocks.
class Strip {
 public:
  Strip(const YuvImage& planes, std::size_t index)
      : scale_(index == 0 ? 1 : 2),
        width_((planes.width + scale_ - 1) / scale_),
        height_((planes.height + scale_ - 1) / scale_),
        stride_((planes.width + kRows - 1) / kRows * kRows / scale_),
        plane_(reinterpret_cast<const JSAMPLE*>(planes.bytes.data()) +
               (index == 0 ? 0 : planes.luma_size() + (index - 1) * planes.chroma_size())),
        is_full_range_(planes.is_full_range),
        samples_(static_cast<std::size_t>(stride_) * kRows) {}

  JSAMPARRAY load(int first_luma_row) {
    for (int i = 0; i < kRows / scale_; ++i) {
      const std::ptrdiff_t y = std::min(first_luma_row / scale_ + i, height_ - 1);
      JSAMPLE* row = rows_[static_cast<std::size_t>(i)] = samples_.data() + i * stride_;
      std::copy_n(plane_ + y * width_, width_, row);
      if (!is_full_range_) expand(row);
      std::fill(row + width_, row + stride_, row[width_ - 1]);
    }
    return rows_.data();
  }

  [[nodiscard]] int stride() const { return stride_; }

  static constexpr int kRows = 16;

 private:
  // In 16-bit arithmetic, which the compiler vectorises.
  void expand(JSAMPLE* row) const {
    const JSAMPLE top = scale_ == 1 ? 235 : 240;
    const std::uint16_t factor = scale_ == 1 ? 298 : 291;
    const std::uint16_t rounding = scale_ == 1 ? 128 : 200;  // Grey keeps a chroma of 128.
    std::transform(row, row + width_, row, [=](JSAMPLE sample) {
      const int level = std::clamp<JSAMPLE>(sample, 16, top) - 16;
      return static_cast<JSAMPLE>(static_cast<std::uint16_t>(level * factor + rounding) >> 8U);
    });
  }

  const int scale_;
  const int width_;
  const int height_;
  const int stride_;
  const JSAMPLE* const plane_;
  const bool is_full_range_;
  std::vector<JSAMPLE> samples_;
  std::array<JSAMPROW, kRows> rows_{};
};

// Converts two rows of luma and their `width` pairs of chroma samples to BT.601. In 16-bit
// arithmetic, which the compiler vectorises.
void to_bt601(YuvImage::Matrix matrix, JSAMPARRAY luma, JSAMPROW cb, JSAMPROW cr,
              std::ptrdiff_t width) {
  // How much Y, Cb and Cr change with Cb and with Cr, in 256ths.
  using Weights = std::array<std::int16_t, 2>;
  const auto [of_y, of_cb, of_cr] = matrix == YuvImage::Matrix::bt709
                                        ? std::array<Weights, 3>{{{26, 50}, {-3, -28}, {-19, -4}}}
                                        : std::array<Weights, 3>{{{30, 27}, {-1, -15}, {-22, -6}}};
  const auto changed = [](JSAMPLE sample, Weights weights, JSAMPLE blue, JSAMPLE red) {
    const auto change =
        static_cast<std::int16_t>(weights[0] * (blue - 128) + weights[1] * (red - 128) + 128);
    const auto level = static_cast<std::int16_t>(sample + (change >> 8));
    return static_cast<JSAMPLE>(std::clamp<std::int16_t>(level, 0, 255));
  };
  for (JSAMPROW row : {luma[0], luma[1]}) {
    for (std::ptrdiff_t x = 0; x < width; ++x) {
      const JSAMPLE blue = cb[x];
      const JSAMPLE red = cr[x];
      row[2 * x] = changed(row[2 * x], of_y, blue, red);
      row[2 * x + 1] = changed(row[2 * x + 1], of_y, blue, red);
    }
  }
  for (std::ptrdiff_t x = 0; x < width; ++x) {
    const JSAMPLE blue = cb[x];
    const JSAMPLE red = cr[x];
    cb[x] = changed(blue, of_cb, blue, red);
    cr[x] = changed(red, of_cr, blue, red);
  }
}

bool compress(Compressor& jpeg, const YuvImage& planes, std::array<Strip, 3>& strips) {
  constexpr int kQuality = 85;
  if (setjmp(jpeg.jump) != 0) return false;
  configure(jpeg, planes.width, planes.height, JCS_YCbCr, kQuality);
  jpeg.info.raw_data_in = TRUE;
  jpeg_start_compress(&jpeg.info, TRUE);
  while (jpeg.info.next_scanline < jpeg.info.image_height) {
    const auto y = static_cast<int>(jpeg.info.next_scanline);
    std::array rows{strips[0].load(y), strips[1].load(y), strips[2].load(y)};
    for (int i = 0; planes.matrix != YuvImage::Matrix::bt601 && i < Strip::kRows / 2; ++i) {
      to_bt601(planes.matrix, rows[0] + 2 * i, rows[1][i], rows[2][i], strips[1].stride());
    }
    jpeg_write_raw_data(&jpeg.info, rows.data(), Strip::kRows);
  }
  jpeg_finish_compress(&jpeg.info);
  return true;
}

}  // namespace

Result<std::string> to_jpeg(const Image& image) {
  Compressor jpeg;
  return jpeg.result(compress(jpeg, image, /*has_full_chroma=*/false));
}

Result<std::string> to_full_chroma_jpeg(const Image& image) {
  Compressor jpeg;
  return jpeg.result(compress(jpeg, image, /*has_full_chroma=*/true));
}

Result<std::string> to_jpeg(const YuvImage& planes) {
  if (planes.width < 1 || planes.height < 1 || planes.bytes.size() != planes.size()) {
    return Error{ErrorKind::invalid, "the frame's pixels do not match its size"};
  }
  Compressor jpeg;
  std::array strips{Strip(planes, 0), Strip(planes, 1), Strip(planes, 2)};
  return jpeg.result(compress(jpeg, planes, strips));
}

}  // namespace hyps::image
