#include "common/vision/image/tiff_samples.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <memory>

#include "common/vision/image/byte_order.hpp"

namespace hyps::image {
namespace {

std::optional<SampleFormat::Colours> colours_of(TIFF* tiff) {
  using enum SampleFormat::Colours;
  std::uint16_t photometric = 0;
  if (TIFFGetField(tiff, TIFFTAG_PHOTOMETRIC, &photometric) == 0)
    return tiff_field(tiff, TIFFTAG_SAMPLESPERPIXEL) < 3 ? grey : rgb;
  switch (photometric) {
    case PHOTOMETRIC_MINISBLACK:
      return grey;
    case PHOTOMETRIC_MINISWHITE:
      return inverted_grey;
    case PHOTOMETRIC_RGB:
    case PHOTOMETRIC_PALETTE:
      return rgb;
    case PHOTOMETRIC_SEPARATED:
      if (tiff_field(tiff, TIFFTAG_INKSET) == INKSET_CMYK) return cmyk;
      return std::nullopt;
    default:
      return std::nullopt;
  }
}

// MaxSampleValue may also be the brightest sample or the default, which say nothing of the depth.
int declared_bits_of(TIFF* tiff) {
  const unsigned max = tiff_field(tiff, TIFFTAG_MAXSAMPLEVALUE);
  const bool is_depth = std::has_single_bit(max + 1) && max >= 255 && max < SampleFormat::kMax;
  return is_depth ? std::popcount(max) : 0;
}

// libtiff has given it this machine's byte order.
template <typename Number>
Number native_at(std::string_view row, std::size_t index) {
  Number number{};
  std::memcpy(&number, row.data() + index * sizeof number, sizeof number);
  return number;
}

}  // namespace

std::uint16_t tiff_field(TIFF* tiff, std::uint32_t tag) {
  std::uint16_t value = 0;
  TIFFGetFieldDefaulted(tiff, tag, &value);
  return value;
}

std::optional<TiffSamples> TiffSamples::open(TIFF* tiff, Alpha alpha, const Size& size,
                                             const TiffBlock& block) {
  const unsigned bits = tiff_field(tiff, TIFFTAG_BITSPERSAMPLE);
  const auto colours = colours_of(tiff);
  if (!colours || (bits <= 8 && std::has_single_bit(bits) && alpha == Alpha::none))
    return std::nullopt;
  TiffSamples self;
  self.tiff_ = tiff;
  self.size_ = size;
  self.block_ = block;
  self.bits_ = bits;
  self.is_float_ = tiff_field(tiff, TIFFTAG_SAMPLEFORMAT) == SAMPLEFORMAT_IEEEFP;

  auto& [red, green, blue] = self.palette_;
  const bool has_palette = tiff_field(tiff, TIFFTAG_PHOTOMETRIC) == PHOTOMETRIC_PALETTE;
  if (has_palette && (bits > 16 || TIFFGetField(tiff, TIFFTAG_COLORMAP, &red, &green, &blue) == 0))
    return std::nullopt;
  // Small amounts of ink are no sign of a smaller depth.
  const bool is_full_range =
      has_palette || self.is_float_ || colours == SampleFormat::Colours::cmyk;
  self.format_ = {*colours, alpha, has_palette || bits > 16 ? SampleFormat::kMax : (1U << bits) - 1,
                  is_full_range ? 16 : declared_bits_of(tiff)};

  const std::size_t stored = tiff_field(tiff, TIFFTAG_SAMPLESPERPIXEL);
  const bool is_planar = tiff_field(tiff, TIFFTAG_PLANARCONFIG) == PLANARCONFIG_SEPARATE;
  self.channels_ = self.format_.per_pixel() - (has_palette ? 2 : 0);
  if (stored < self.channels_) return std::nullopt;
  self.step_ = is_planar ? 1 : stored;
  self.planes_ = is_planar ? self.channels_ : 1;
  self.across_ = (static_cast<std::size_t>(size.width) + block.columns - 1) / block.columns;
  return self;
}

Status TiffSamples::read(const TakeSamples& take, const std::function<Status(bool)>& check) const {
  const auto blocks = std::make_unique_for_overwrite<char[]>(held_bytes());
  const auto height = static_cast<std::uint32_t>(size_.height);
  const auto bytes = static_cast<tmsize_t>(block_.bytes);
  std::vector<std::uint16_t> row(static_cast<std::size_t>(size_.width) * format_.per_pixel());
  for (std::uint32_t y = 0; y < height; ++y) {
    for (std::size_t i = 0; y % block_.rows == 0 && i < planes_ * across_; ++i) {
      const auto plane = static_cast<std::uint16_t>(i / across_);
      const auto x = static_cast<std::uint32_t>(i % across_) * block_.columns;
      char* block = blocks.get() + i * block_.bytes;
      const tmsize_t count =
          TIFFIsTiled(tiff_) != 0
              ? TIFFReadEncodedTile(tiff_, TIFFComputeTile(tiff_, x, y, 0, plane), block, bytes)
              : TIFFReadEncodedStrip(tiff_, TIFFComputeStrip(tiff_, y, plane), block, bytes);
      HYPS_CHECK(check(count > 0));
    }
    HYPS_CHECK(unpack_row({blocks.get(), held_bytes()}, y % block_.rows, row));
    if (palette_[0] != nullptr) look_up_colours(row);
    if (!take(row)) break;
  }
  return {};
}

// The result is outside the range of 16 bits if the sample has no such value.
std::int64_t TiffSamples::sample_at(std::string_view row, std::size_t index) const {
  if (bits_ == 8) return native_at<std::uint8_t>(row, index);
  if (bits_ == 16) return native_at<std::uint16_t>(row, index);
  if (bits_ < 16) return packed_sample(row, index, bits_);
  if (!is_float_) return native_at<std::int32_t>(row, index);
  const double value = native_at<float>(row, index);
  // The product is exact, so every processor rounds alike.
  return value > -1 && value < 2 ? std::lround(value * SampleFormat::kMax) : -1;
}

Status TiffSamples::unpack_row(std::string_view blocks, std::size_t y,
                               std::vector<std::uint16_t>& row) const {
  const std::size_t row_bytes = (block_.columns * step_ * bits_ + 7) / 8;
  const std::size_t per_pixel = format_.per_pixel();
  const auto width = static_cast<std::size_t>(size_.width);
  for (std::size_t i = 0; i < channels_ * across_; ++i) {
    const std::size_t channel = i / across_;
    const std::size_t left = i % across_ * block_.columns;
    const std::size_t block = planes_ == 1 ? i % across_ : i;
    const std::string_view stored = blocks.substr(block * block_.bytes + y * row_bytes, row_bytes);
    for (std::size_t x = left; x < std::min(width, left + block_.columns); ++x) {
      const std::int64_t sample = sample_at(stored, (x - left) * step_ + channel % step_);
      if (sample < 0 || sample > SampleFormat::kMax) {
        return broken("TIFF", std::string("its 32-bit samples must lie between 0 and ") +
                                  (is_float_ ? "1" : "65535") + "; scale them, or send a tensor");
      }
      row[x * per_pixel + channel] = static_cast<std::uint16_t>(sample);
    }
  }
  return {};
}

// Before, each pixel begins with its index and its alpha, if it has one.
void TiffSamples::look_up_colours(std::vector<std::uint16_t>& row) const {
  const unsigned opaque = (1U << bits_) - 1;
  for (std::size_t at = 0; at < row.size(); at += format_.per_pixel()) {
    const std::size_t index = row[at];
    if (format_.alpha != Alpha::none)
      row[at + 3] = static_cast<std::uint16_t>(row[at + 1] * SampleFormat::kMax / opaque);
    for (std::size_t c = 0; c < 3; ++c) row[at + c] = palette_.at(c)[index];
  }
}

}  // namespace hyps::image
