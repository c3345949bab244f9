#include <csetjmp>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
// clang-format off: jpeglib.h needs size_t and FILE from the lines above
#include <jpeglib.h>
// clang-format on

#include "common/image/image.hpp"

namespace hyps::image {
namespace {

struct Compressor {
  jpeg_compress_struct info{};
  jpeg_error_mgr errors{};
  std::jmp_buf jump{};
  char message[JMSG_LENGTH_MAX] = "";
  unsigned char* bytes = nullptr;
  unsigned long size = 0;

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

// Holds nothing that has a destructor: a jump would skip it. False if libjpeg failed.
bool compress(Compressor& jpeg, const std::uint8_t* rgb, int width, int height, int quality) {
  if (setjmp(jpeg.jump) != 0) return false;
  jpeg_create_compress(&jpeg.info);
  jpeg_mem_dest(&jpeg.info, &jpeg.bytes, &jpeg.size);
  jpeg.info.image_width = static_cast<JDIMENSION>(width);
  jpeg.info.image_height = static_cast<JDIMENSION>(height);
  jpeg.info.input_components = 3;
  jpeg.info.in_color_space = JCS_RGB;
  jpeg_set_defaults(&jpeg.info);
  jpeg_set_quality(&jpeg.info, quality, TRUE);
  jpeg_start_compress(&jpeg.info, TRUE);
  while (jpeg.info.next_scanline < jpeg.info.image_height) {
    auto* row = const_cast<std::uint8_t*>(rgb) +
                std::size_t{3} * jpeg.info.next_scanline * jpeg.info.image_width;
    jpeg_write_scanlines(&jpeg.info, &row, 1);
  }
  jpeg_finish_compress(&jpeg.info);
  return true;
}

}  // namespace

Result<std::string> to_jpeg(const Image& image) {
  constexpr int kQuality = 90;
  Compressor jpeg;
  jpeg.info.err = jpeg_std_error(&jpeg.errors);
  jpeg.errors.error_exit = fail_to_write;
  jpeg.info.client_data = &jpeg;
  if (!compress(jpeg, image.rgb.data(), image.width, image.height, kQuality)) {
    return Error{ErrorKind::invalid, std::string("the image cannot be written: ") + jpeg.message};
  }
  return std::string(reinterpret_cast<const char*>(jpeg.bytes), jpeg.size);
}

}  // namespace hyps::image
