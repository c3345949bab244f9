#include "tests/unit/image/format_files.hpp"

#include <gif_lib.h>
#include <png.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <stdexcept>

#include "common/base/file.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image::testing {
namespace {

std::string little_endian(std::initializer_list<std::int64_t> words) {
  std::string bytes;
  for (const std::int64_t word : words) {
    for (int i = 0; i < 4; ++i) bytes += static_cast<char>(word >> (8 * i));
  }
  return bytes;
}

std::string big_endian_word(std::uint64_t word) {
  const std::string bytes = little_endian({static_cast<std::int64_t>(word)});
  return {bytes.rbegin(), bytes.rend()};
}

std::string written_tiff(const char* mode, const std::function<void(TIFF*)>& write) {
  const TemporaryFolder folder;
  const std::string path = folder.path() / "image.tif";
  TIFF* tiff = TIFFOpen(path.c_str(), mode);
  write(tiff);
  TIFFClose(tiff);
  return std::string(read_file(path, 1U << 30U)->text());
}

void set_tags(TIFF* tiff, int width, int height, const TiffForm& form) {
  TIFFSetField(tiff, TIFFTAG_IMAGEWIDTH, width);
  TIFFSetField(tiff, TIFFTAG_IMAGELENGTH, height);
  TIFFSetField(tiff, TIFFTAG_SAMPLESPERPIXEL, form.samples);
  TIFFSetField(tiff, TIFFTAG_BITSPERSAMPLE, form.bits);
  TIFFSetField(tiff, TIFFTAG_PLANARCONFIG,
               form.is_planar ? PLANARCONFIG_SEPARATE : PLANARCONFIG_CONTIG);
  TIFFSetField(tiff, TIFFTAG_COMPRESSION, form.compression);
  TIFFSetField(
      tiff, TIFFTAG_PHOTOMETRIC,
      form.photometric.value_or(form.samples < 3 ? PHOTOMETRIC_MINISBLACK : PHOTOMETRIC_RGB));
  if (form.samples % 2 == 0 && form.photometric != PHOTOMETRIC_SEPARATED && form.alpha)
    TIFFSetField(tiff, TIFFTAG_EXTRASAMPLES, 1, &*form.alpha);
  if (form.strip_rows > 0) {
    TIFFSetField(tiff, TIFFTAG_ROWSPERSTRIP, form.strip_rows);
  } else {
    TIFFSetField(tiff, TIFFTAG_TILELENGTH, 16);
    TIFFSetField(tiff, TIFFTAG_TILEWIDTH, 16);
  }
  form.add_tags(tiff);
}

void write_page(TIFF* tiff, const Image& image, const TiffForm& form) {
  set_tags(tiff, image.width, image.height, form);
  const bool is_tiled = form.strip_rows == 0;
  const int columns = is_tiled ? 16 : image.width;
  const int rows = is_tiled ? 16 : form.strip_rows;
  const int together = form.is_planar ? 1 : form.samples;
  std::uint32_t number = 0;
  for (int first = 0; first < form.samples; first += together) {
    for (int top = 0; top < image.height; top += rows) {
      for (int left = 0; left < image.width; left += columns) {
        std::vector<std::uint8_t> block;
        for (int i = 0; i < columns * (is_tiled ? rows : std::min(rows, image.height - top)); ++i) {
          const int x = std::min(left + i % columns, image.width - 1);
          const int y = std::min(top + i / columns, image.height - 1);
          for (int c = first; c < first + together; ++c) {
            const std::uint8_t sample = c < 3 ? image.rgb[3 * (y * image.width + x) + c] : 255;
            block.insert(block.end(), form.bits / 8, sample);
          }
        }
        (is_tiled ? TIFFWriteEncodedTile : TIFFWriteEncodedStrip)(tiff, number++, block.data(),
                                                                  std::ssize(block));
      }
    }
  }
}

}  // namespace

std::string tiff_of(const Image& image, const TiffForm& form) {
  return written_tiff(form.mode, [&](TIFF* tiff) {
    write_page(tiff, image, form);
    Image page = image;
    for (const std::uint32_t type : form.later_pages) {
      TIFFWriteDirectory(tiff);
      TIFFSetField(tiff, TIFFTAG_SUBFILETYPE, type);
      page = smooth(page.width / 2, page.height / 2);
      write_page(tiff, page, form);
    }
  });
}

std::string tiff_row(std::string samples, int width, const TiffForm& form) {
  return written_tiff(form.mode, [&](TIFF* tiff) {
    set_tags(tiff, width, 1, form);
    TIFFWriteEncodedStrip(tiff, 0, samples.data(), std::ssize(samples));
  });
}

std::string tiff_of_jpegs(const Image& image, int strip_rows, int last_rows) {
  return written_tiff("w", [&](TIFF* tiff) {
    set_tags(tiff, image.width, image.height,
             {.compression = COMPRESSION_JPEG, .samples = 1, .strip_rows = strip_rows});
    for (int top = 0; top < image.height; top += strip_rows) {
      const int rows = top + strip_rows < image.height ? strip_rows : last_rows;
      Image strip{image.width,
                  rows,
                  {image.rgb.begin() + std::ptrdiff_t{3} * top * image.width, image.rgb.end()}};
      strip.rgb.resize(std::size_t{3} * image.width * rows);
      std::string jpeg = jpeg_of(strip, Jpeg::gray);
      TIFFWriteRawStrip(tiff, top / strip_rows, jpeg.data(), std::ssize(jpeg));
    }
  });
}

std::string bmp_of(const Image& image, int bits, int info_size, bool is_top_down) {
  std::string info =
      little_endian({info_size, image.width, is_top_down ? -image.height : image.height,
                     bits << 16 | 1, bits == 32 ? 3 : 0, 0, 0, 0, 0, 0});
  if (bits == 32) info += little_endian({0xFF0000, 0xFF00, 0xFF});
  info.resize(std::max<std::size_t>(info.size(), info_size));
  for (int grey = 0; bits == 8 && grey < 256; ++grey) info += little_endian({grey * 0x010101});
  std::string pixels;
  for (int row = 0; row < image.height; ++row) {
    const int y = is_top_down ? row : image.height - 1 - row;
    for (int x = 0; x < image.width; ++x) {
      const std::uint8_t* rgb = &image.rgb[3 * (y * image.width + x)];
      const int pixel = bits == 8 ? rgb[0] : rgb[0] << 16 | rgb[1] << 8 | rgb[2];
      pixels += little_endian({pixel}).substr(0, bits / 8);
    }
    pixels.resize((pixels.size() + 3) / 4 * 4);
  }
  return "BM" + little_endian({0, 0, 14 + std::ssize(info)}) + info + pixels;
}

std::string bmp_of_runs(const std::string& runs, int bits, int width, int height) {
  std::string info =
      little_endian({40, width, height, bits << 16 | 1, bits == 8 ? 1 : 2, 0, 0, 0, 0, 0});
  for (std::int64_t grey = 0; grey < 1 << bits; ++grey) info += little_endian({grey * 0x010101});
  return "BM" + little_endian({0, 0, 14 + std::ssize(info)}) + info + runs;
}

std::string gif_of(const std::vector<Image>& frames, bool is_interlaced, int margin,
                   std::optional<int> transparent) {
  std::string file;
  const auto append = [](GifFileType* gif, const GifByteType* bytes, int count) {
    static_cast<std::string*>(gif->UserData)->append(bytes, bytes + count);
    return count;
  };
  GifFileType* gif = EGifOpen(&file, append, nullptr);
  gif->SWidth = frames[0].width + margin;
  gif->SHeight = frames[0].height + margin;
  gif->SBackGroundColor = 7;
  gif->SColorResolution = 8;
  std::vector<GifColorType> greys;
  for (GifByteType grey = 0; greys.size() < 256; ++grey) greys.push_back({grey, grey, grey});
  ColorMapObject palette{256, 8, false, greys.data()};
  EGifPutScreenDesc(gif, gif->SWidth, gif->SHeight, 8, 7, &palette);
  EGifPutComment(gif, "an extension");
  for (const Image& frame : frames) {
    if (transparent) {
      const std::array<GifByteType, 4> control{1, 0, 0, static_cast<GifByteType>(*transparent)};
      EGifPutExtension(gif, GRAPHICS_EXT_FUNC_CODE, control.size(), control.data());
    }
    EGifPutImageDesc(gif, margin, margin, frame.width, frame.height, is_interlaced, nullptr);
    using Passes = std::vector<std::pair<int, int>>;
    for (const auto& [first, step] :
         is_interlaced ? Passes{{0, 8}, {4, 8}, {2, 4}, {1, 2}} : Passes{{0, 1}}) {
      for (int y = first; y < frame.height; y += step) {
        for (int x = 0; x < frame.width; ++x)
          EGifPutPixel(gif, frame.rgb[3 * (y * frame.width + x)]);
      }
    }
  }
  EGifCloseFile(gif, nullptr);
  return file;
}

std::string png_of_samples(const std::vector<std::uint16_t>& samples, int width, int channels,
                           int bits, bool is_interlaced) {
  constexpr std::array kTypes{PNG_COLOR_TYPE_GRAY, PNG_COLOR_TYPE_GRAY_ALPHA, PNG_COLOR_TYPE_RGB,
                              PNG_COLOR_TYPE_RGB_ALPHA};
  std::vector<png_byte> bytes;
  for (const std::uint16_t sample : samples) {
    if (bits == 16) bytes.push_back(static_cast<png_byte>(sample >> 8));
    bytes.push_back(static_cast<png_byte>(sample));
  }
  std::vector<png_bytep> rows;
  for (std::size_t at = 0; at < bytes.size(); at += width * channels * bits / 8)
    rows.push_back(&bytes[at]);
  std::string file;
  const auto write = [](png_structp png, png_bytep data, std::size_t size) {
    static_cast<std::string*>(png_get_io_ptr(png))->append(data, data + size);
  };
  png_structp png = png_create_write_struct(PNG_LIBPNG_VER_STRING, nullptr, nullptr, nullptr);
  png_infop info = png_create_info_struct(png);
  png_set_write_fn(png, &file, write, nullptr);
  png_set_IHDR(png, info, width, static_cast<png_uint_32>(rows.size()), bits,
               kTypes.at(channels - 1), is_interlaced ? PNG_INTERLACE_ADAM7 : PNG_INTERLACE_NONE,
               PNG_COMPRESSION_TYPE_DEFAULT, PNG_FILTER_TYPE_DEFAULT);
  png_set_rows(png, info, rows.data());
  png_write_png(png, info, PNG_TRANSFORM_IDENTITY, nullptr);
  png_destroy_write_struct(&png, &info);
  return file;
}

std::string with_chunk(std::string png, const std::string& name, const std::string& data) {
  const std::string chunk = name + data;
  const auto sum = crc32_z(0, reinterpret_cast<const unsigned char*>(chunk.data()), chunk.size());
  return png.insert(png.find("IDAT") - 4,
                    big_endian_word(data.size()) + chunk + big_endian_word(sum));
}

Image pixels_in(const std::string& file, std::int64_t memory) {
  const auto image = decode_upright(Blob::copy_of(file), memory);
  if (!image) throw std::runtime_error(image.error().message);
  return *image;
}

std::string refusal_of(const std::string& file) {
  const auto image = decode(Blob::copy_of(file));
  return !image && image.error().kind == ErrorKind::invalid ? image.error().message : "no refusal";
}

std::vector<int> reds_of(const Image& image) {
  std::vector<int> reds;
  for (std::size_t at = 0; at < image.rgb.size(); at += 3) reds.push_back(image.rgb[at]);
  return reds;
}

}  // namespace hyps::image::testing
