// libpng. Every colour type becomes 8-bit RGB; alpha is dropped.
#include <png.h>

#include <algorithm>
#include <csetjmp>
#include <cstdio>
#include <cstring>

#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

struct Reader {
  png_structp png = nullptr;
  png_infop info = nullptr;
  std::span<const std::byte> rest;
  std::jmp_buf jump{};
  char message[160] = "";

  ~Reader() { png_destroy_read_struct(&png, &info, nullptr); }
};

[[noreturn]] void on_error(png_structp png, png_const_charp text) {
  auto* self = static_cast<Reader*>(png_get_error_ptr(png));
  std::snprintf(self->message, sizeof self->message, "%s", text);
  std::longjmp(self->jump, 1);
}

void on_warning(png_structp, png_const_charp) {}

void on_read(png_structp png, png_bytep target, std::size_t size) {
  auto* self = static_cast<Reader*>(png_get_io_ptr(png));
  if (size > self->rest.size()) png_error(png, "the file ends early");
  std::memcpy(target, self->rest.data(), size);
  self->rest = self->rest.subspan(size);
}

// Runs calls of libpng; false if it jumped out of them. `step` and what it captures must be
// trivially destructible: a jump runs no destructor.
template <typename Step>
bool guarded(Reader& reader, const Step& step) {
  if (setjmp(reader.jump) != 0) return false;
  step(reader.png, reader.info);
  return true;
}

bool read_header(Reader& reader, const Blob& bytes) {
  reader.rest = bytes.bytes();
  reader.png = png_create_read_struct(PNG_LIBPNG_VER_STRING, &reader, on_error, on_warning);
  if (reader.png == nullptr) return false;
  png_set_read_fn(reader.png, &reader, on_read);
  return guarded(reader, [&reader](png_structp png, png_infop) {
    reader.info = png_create_info_struct(png);
    // All that is not needed for the pixels: libpng takes as much memory as such a chunk claims.
    png_set_keep_unknown_chunks(png, PNG_HANDLE_CHUNK_NEVER, nullptr, -1);
    png_read_info(png, reader.info);
  });
}

// Deflate packs at most 1032 to 1; a header that promises more lies, and gets no memory.
bool can_hold(const Reader& reader, std::size_t file_size) {
  const std::size_t row = png_get_rowbytes(reader.png, reader.info);
  return row * png_get_image_height(reader.png, reader.info) / 1100 <= file_size;
}

// Asks for 8-bit RGB; how often the rows must be read (more than once if interlaced), or 0.
int start(Reader& reader) {
  int passes = 0;
  guarded(reader, [&passes](png_structp png, png_infop info) {
    png_set_expand(png);  // palettes, fewer than 8 bits, transparent colours
    png_set_scale_16(png);
    png_set_gray_to_rgb(png);
    png_set_strip_alpha(png);
    const int needed = png_set_interlace_handling(png);
    png_read_update_info(png, info);
    if (png_get_channels(png, info) != 3 || png_get_bit_depth(png, info) != 8) {
      png_error(png, "its colour type is unknown");
    }
    passes = needed;
  });
  return passes;
}

class PngDecoder final : public Decoder {
 public:
  // False if the header cannot be read; why() then says why.
  bool open(const Blob& bytes) {
    file_size_ = bytes.size();
    if (!read_header(reader_, bytes)) return false;
    size = {png_get_image_width(reader_.png, reader_.info),
            png_get_image_height(reader_.png, reader_.info)};
    is_interlaced_ = png_get_interlace_type(reader_.png, reader_.info) != PNG_INTERLACE_NONE;
    if (is_interlaced_) held_bytes = 3 * size.width * size.height;
    return true;
  }
  [[nodiscard]] Error why() const { return broken("PNG", reader_.message); }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    if (!can_hold(reader_, file_size_)) return broken("PNG", "the file ends early");
    const int passes = start(reader_);
    const bool is_whole =
        passes > 0 && (is_interlaced_ ? read_passes(take, passes) : read_rows(take)) &&
        (needed_rows < size.height ||
         guarded(reader_, [](png_structp png, png_infop) { png_read_end(png, nullptr); }));
    if (!is_whole) return why();
    return {};
  }

 private:
  bool read_rows(const TakeRow& take) {
    std::vector<std::uint8_t> pixels(static_cast<std::size_t>(size.width) * 3);
    std::uint8_t* row = pixels.data();
    for (std::int64_t y = 0; y < std::min(size.height, needed_rows); ++y) {
      if (!guarded(reader_,
                   [row](png_structp png, png_infop) { png_read_row(png, row, nullptr); })) {
        return false;
      }
      take(row);
    }
    return true;
  }

  // Each pass fills in more pixels of all rows.
  bool read_passes(const TakeRow& take, int passes) {
    const auto stride = static_cast<std::size_t>(size.width) * 3;
    std::vector<std::uint8_t> pixels(stride * static_cast<std::size_t>(size.height));
    std::uint8_t* const begin = pixels.data();
    std::uint8_t* const end = begin + pixels.size();
    const bool ok = guarded(reader_, [begin, end, stride, passes](png_structp png, png_infop) {
      for (int pass = 0; pass < passes; ++pass) {
        for (std::uint8_t* row = begin; row != end; row += stride) png_read_row(png, row, nullptr);
      }
    });
    for (const std::uint8_t* row = begin; ok && row != end; row += stride) take(row);
    return ok;
  }

  Reader reader_;
  std::size_t file_size_ = 0;
  bool is_interlaced_ = false;
};

}  // namespace

OpenDecoder open_png(const Blob& bytes) {
  auto decoder = std::make_unique<PngDecoder>();
  if (!decoder->open(bytes)) return decoder->why();
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
