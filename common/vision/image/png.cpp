// Decodes PNG files with libpng.
#include <png.h>

#include <algorithm>
#include <bit>
#include <csetjmp>
#include <cstdio>
#include <cstring>
#include <optional>

#include "common/vision/image/alpha.hpp"
#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/samples.hpp"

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

// Asks for 8-bit RGB or RGBA, or for 16-bit samples as they are. Transparent colours become alpha.
bool start(Reader& reader) {
  return guarded(reader, [](png_structp png, png_infop info) {
    png_set_expand(png);
    if (png_get_bit_depth(png, info) < 16) png_set_gray_to_rgb(png);
    if (std::endian::native == std::endian::little) png_set_swap(png);
    png_read_update_info(png, info);
  });
}

// A row of the image, or of one of the seven passes of an interlaced one.
struct StoredRow {
  std::span<std::uint16_t> samples;  // If they have 8 bits, they fill only half of it.
  std::size_t count = 0;             // The number of pixels.
  std::size_t y = 0;
  std::size_t first_x = 0;
  std::size_t step = 1;
};

// Stops when `take` returns false. REQUIRES: start() has succeeded.
Status read_stored_rows(Reader& reader, const std::function<bool(const StoredRow&)>& take) {
  const std::size_t width = png_get_image_width(reader.png, reader.info);
  const std::size_t height = png_get_image_height(reader.png, reader.info);
  const std::size_t channels = png_get_channels(reader.png, reader.info);
  const bool is_interlaced = png_get_interlace_type(reader.png, reader.info) != PNG_INTERLACE_NONE;
  std::vector<std::uint16_t> samples(width * channels);
  const auto read_row = [row = reinterpret_cast<png_bytep>(samples.data())](
                            png_structp png, png_infop) { png_read_row(png, row, nullptr); };
  for (int pass = 0; pass < (is_interlaced ? PNG_INTERLACE_ADAM7_PASSES : 1); ++pass) {
    StoredRow row;
    std::size_t y_step = 1;
    if (is_interlaced) {
      row.y = static_cast<std::size_t>(PNG_PASS_START_ROW(pass));
      row.first_x = static_cast<std::size_t>(PNG_PASS_START_COL(pass));
      row.step = static_cast<std::size_t>(PNG_PASS_COL_OFFSET(pass));
      y_step = static_cast<std::size_t>(PNG_PASS_ROW_OFFSET(pass));
    }
    row.count = (width + row.step - 1 - row.first_x) / row.step;
    row.samples = std::span(samples).first(row.count * channels);
    for (; row.count > 0 && row.y < height; row.y += y_step) {
      if (!guarded(reader, read_row)) return broken("PNG", reader.message);
      if (!take(row)) return {};
    }
  }
  const auto read_end = [](png_structp png, png_infop) { png_read_end(png, nullptr); };
  return guarded(reader, read_end) ? Status() : broken("PNG", reader.message);
}

class PngDecoder final : public Decoder {
 public:
  explicit PngDecoder(const Blob& bytes) : bytes_(bytes) {}

  Status open() {
    if (!read_header(reader_, bytes_)) return broken("PNG", reader_.message);
    size = {png_get_image_width(reader_.png, reader_.info),
            png_get_image_height(reader_.png, reader_.info)};
    is_interlaced_ = png_get_interlace_type(reader_.png, reader_.info) != PNG_INTERLACE_NONE;
    if (is_interlaced_) held_bytes = 3 * size.width * size.height;
    return {};
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    if (!can_hold(reader_, bytes_.size())) return broken("PNG", "the file ends early");
    if (!start(reader_)) return broken("PNG", reader_.message);
    if (png_get_bit_depth(reader_.png, reader_.info) == 16) {
      HYPS_TRY(converter_, SampleConverter::open(sample_format(), stated_bits,
                                                 std::bind_front(&PngDecoder::read_samples, this)));
    }
    if (is_interlaced_) return read_passes(take);
    return read_stored_rows(reader_, [&](const StoredRow& row) {
      take(to_rgb(row));
      return needed_rows >= size.height || static_cast<std::int64_t>(row.y) + 1 < needed_rows;
    });
  }

 private:
  [[nodiscard]] SampleFormat sample_format() const {
    const int channels = png_get_channels(reader_.png, reader_.info);
    SampleFormat format{channels < 3 ? SampleFormat::Colours::grey : SampleFormat::Colours::rgb,
                        channels % 2 == 0 ? Alpha::straight : Alpha::none};
    // The specification scales such samples up to 16 bits, but some cameras do not.
    format.may_be_scaled = true;
    for (const char bits : png_chunk(bytes_.text(), "sBIT").substr(0, format.colour_count())) {
      if (const int depth = static_cast<std::uint8_t>(bits); depth <= 16)
        format.declared_bits = std::max(format.declared_bits, depth);
    }
    return format;
  }

  // libpng cannot go back, so this takes a reader of its own.
  Status read_samples(const TakeSamples& take) const {
    Reader reader;
    if (!read_header(reader, bytes_) || !start(reader)) return broken("PNG", reader.message);
    return read_stored_rows(reader, [&](const StoredRow& row) { return take(row.samples); });
  }

  const std::uint8_t* to_rgb(const StoredRow& row) {
    if (converter_) return converter_->to_rgb(row.samples);
    auto* pixels = reinterpret_cast<std::uint8_t*>(row.samples.data());
    if (row.samples.size() == 4 * row.count) lay_on_white(pixels, row.count, Alpha::straight);
    return pixels;
  }

  // The passes are merged as 8-bit RGB, for which libpng would need up to 8 bytes per pixel.
  Status read_passes(const TakeRow& take) {
    const auto stride = static_cast<std::size_t>(size.width) * 3;
    std::vector<std::uint8_t> pixels(static_cast<std::size_t>(held_bytes));
    HYPS_CHECK(read_stored_rows(reader_, [&](const StoredRow& row) {
      const std::uint8_t* rgb = to_rgb(row);
      for (std::size_t i = 0; i < row.count; ++i)
        std::copy_n(rgb + 3 * i, 3, &pixels[row.y * stride + 3 * (row.first_x + i * row.step)]);
      return true;
    }));
    for (std::size_t at = 0; at < pixels.size(); at += stride) take(&pixels[at]);
    return {};
  }

  const Blob& bytes_;
  Reader reader_;
  bool is_interlaced_ = false;
  std::optional<SampleConverter> converter_;  // Only 16-bit samples need it.
};

}  // namespace

// A chunk consists of the size of its data, its name, the data and a checksum.
std::string_view png_chunk(std::string_view file, std::string_view name) {
  for (std::size_t at = 8; at + 8 <= file.size();) {
    const std::size_t size = number_at(file, at, 4, Order::big);
    if (file.substr(at + 4, 4) == name) return file.substr(at + 8, size);
    at += 12 + size;
  }
  return {};
}

OpenDecoder open_png(const Blob& bytes) {
  if (const auto frames = number_at(png_chunk(bytes.text(), "acTL"), 0, 4, Order::big); frames > 1)
    return several_images("PNG", frames, "frames", "ffmpeg -i FILE -fps_mode passthrough %d.png");
  auto decoder = std::make_unique<PngDecoder>(bytes);
  HYPS_CHECK(decoder->open());
  return OpenDecoder(std::move(decoder));
}

}  // namespace hyps::image
