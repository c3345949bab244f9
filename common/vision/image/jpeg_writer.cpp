#include "common/vision/image/jpeg_writer.hpp"

#include <array>
#include <csetjmp>
#include <cstddef>
#include <cstdio>
// clang-format off: jpeglib.h needs size_t and FILE from the lines above
#include <jpeglib.h>
// clang-format on

namespace hyps::image {

struct JpegWriter::Rep {
  jpeg_compress_struct info{};
  jpeg_error_mgr errors{};
  jpeg_destination_mgr destination{};
  std::jmp_buf jump{};
  std::string file;
  bool has_failed = false;

  // Runs calls of libjpeg, unless an earlier one has failed. `step` must need no destructor.
  template <typename Step>
  bool guarded(const Step& step) {
    if (has_failed) return false;
    if (setjmp(jump) != 0) return false;
    step();
    return true;
  }

  [[noreturn]] static void fail(void* client_data) {
    auto* self = static_cast<Rep*>(client_data);
    self->has_failed = true;
    std::longjmp(self->jump, 1);
  }
};

JpegWriter::JpegWriter(const Size& size, int orientation, int quality, std::size_t max_bytes)
    : rep_(std::make_unique<Rep>()) {
  // A big-endian EXIF block whose only tag is the orientation.
  const auto exif = std::to_array<JOCTET>(
      {'E', 'x', 'i', 'f',  0,    0, 'M', 'M', 0, 42, 0, 0, 0,
       8,   0,   1,   0x01, 0x12, 0, 3,   0,   0, 0,  1, 0, static_cast<JOCTET>(orientation),
       0,   0,   0,   0,    0,    0});
  rep_->file.resize(max_bytes);
  rep_->destination = {
      .next_output_byte = reinterpret_cast<JOCTET*>(rep_->file.data()),
      .free_in_buffer = max_bytes,
      .init_destination = [](j_compress_ptr /*info*/) {},
      .empty_output_buffer = [](j_compress_ptr full) -> boolean { Rep::fail(full->client_data); },
      .term_destination = [](j_compress_ptr /*info*/) {}};
  jpeg_compress_struct& info = rep_->info;
  info.err = jpeg_std_error(&rep_->errors);
  info.err->error_exit = [](j_common_ptr failed) { Rep::fail(failed->client_data); };
  info.client_data = rep_.get();
  rep_->guarded([&] {
    jpeg_create_compress(&info);
    info.dest = &rep_->destination;
    info.image_width = static_cast<JDIMENSION>(size.width);
    info.image_height = static_cast<JDIMENSION>(size.height);
    info.input_components = 3;
    info.in_color_space = JCS_RGB;
    jpeg_set_defaults(&info);
    jpeg_set_quality(&info, quality, TRUE);
    jpeg_start_compress(&info, TRUE);
    jpeg_write_marker(&info, JPEG_APP0 + 1, exif.data(), static_cast<unsigned>(exif.size()));
  });
}

JpegWriter::~JpegWriter() { jpeg_destroy_compress(&rep_->info); }

bool JpegWriter::add(const std::uint8_t* rgb) {
  auto* row = const_cast<std::uint8_t*>(rgb);
  return rep_->guarded([&] { jpeg_write_scanlines(&rep_->info, &row, 1); });
}

std::optional<std::string> JpegWriter::finish() {
  if (!rep_->guarded([&] { jpeg_finish_compress(&rep_->info); })) return std::nullopt;
  return rep_->file.substr(0, rep_->file.size() - rep_->destination.free_in_buffer);
}

}  // namespace hyps::image
