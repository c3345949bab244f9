#include "common/vision/image/samples.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace hyps::image {
namespace {

// Sensors have up to 14 bits, so a sample that needs more is from a full-range image.
constexpr int kMaxSensorBits = 14;

unsigned largest_of(int bits) { return (1U << bits) - 1; }

// PNG allows zeros in the low bits, a repetition of the high ones, or exact scaling. The last two
// differ by at most 1.
bool is_scaled_up(unsigned sample, int bits) {
  const unsigned original = sample >> (16 - bits);
  const unsigned exact = (original * SampleFormat::kMax + largest_of(bits) / 2) / largest_of(bits);
  return sample == original << (16 - bits) || (sample + 1 >= exact && sample <= exact + 1);
}

struct UsedDepth {
  int bits = 0;
  bool is_scaled = false;  // All colours look as if they were scaled up from the declared depth.
};

// Stops as soon as more than `enough_bits` are used.
Result<UsedDepth> measure_depth(const SampleFormat& format, int enough_bits,
                                const ReadSamples& read) {
  const std::size_t colours = format.colour_count();
  const std::size_t step = format.per_pixel();
  UsedDepth used{0, format.may_be_scaled && format.declared_bits > 0};
  unsigned largest = 0;
  unsigned min_alpha = SampleFormat::kMax;
  unsigned max_alpha = 0;
  HYPS_CHECK(read([&](Samples samples) {
    for (std::size_t at = 0; at < samples.size(); at += step) {
      for (const unsigned sample : samples.subspan(at, colours)) {
        largest = std::max(largest, sample);
        used.is_scaled = used.is_scaled && is_scaled_up(sample, format.declared_bits);
      }
      if (step == colours) continue;
      min_alpha = std::min<unsigned>(min_alpha, samples[at + colours]);
      max_alpha = std::max<unsigned>(max_alpha, samples[at + colours]);
    }
    // A dark drawing shows its range in its alpha, but a constant alpha says nothing.
    if (min_alpha < max_alpha) largest = std::max(largest, max_alpha);
    used.bits = static_cast<int>(std::bit_width(largest));
    return used.bits <= enough_bits;
  }));
  return used;
}

Result<int> find_depth(const SampleFormat& format, int stated_bits, const ReadSamples& read) {
  const int declared = format.declared_bits;
  const int expected = declared > 0 ? declared : stated_bits;
  if (expected == 16) return 16;
  HYPS_TRY(const UsedDepth used, measure_depth(format, std::max(expected, kMaxSensorBits), read));
  if (used.bits == 0 || used.is_scaled) return 16;
  if (used.bits <= expected) return expected;
  if (used.bits > kMaxSensorBits) return 16;
  // The samples contradict the file's declaration, if it has one.
  if (used.bits <= stated_bits) return stated_bits;
  const int likely = std::max(8, (used.bits + 1) / 2 * 2);
  if (stated_bits == kFewestBits) return likely;
  if (stated_bits > 0) {
    return invalid(fmt::format(
        "the image's samples use {} bits, but the model's YAML file says `bits: {}`; correct that "
        "setting and deploy the model again",
        used.bits, stated_bits));
  }
  return invalid(fmt::format(
      "the image uses only the low {} of its 16 bits, so it would look nearly black; state the "
      "camera's depth in the model's YAML file, such as `bits: {}`, or `bits: 16` if the image is "
      "really that dark, and deploy the model again",
      used.bits, likely));
}

}  // namespace

Result<SampleConverter> SampleConverter::open(const SampleFormat& format, int stated_bits,
                                              const ReadSamples& read) {
  if (format.max < SampleFormat::kMax) return SampleConverter(format, format.max);
  HYPS_TRY(const int bits, find_depth(format, stated_bits, read));
  return SampleConverter(format, largest_of(bits));
}

SampleConverter::SampleConverter(const SampleFormat& format, unsigned white)
    : format_(format), levels_(white + 1) {
  for (unsigned sample = 0; sample <= white; ++sample)
    levels_[sample] = static_cast<std::uint8_t>((sample * 255 + white / 2) / white);
}

const std::uint8_t* SampleConverter::to_rgb(Samples samples) {
  using Colours = SampleFormat::Colours;
  const Colours colours = format_.colours;
  const bool has_alpha = format_.alpha != Alpha::none;
  const std::size_t step = format_.per_pixel();
  const std::size_t count = samples.size() / step;
  const auto level = [levels = levels_.data(), white = levels_.size() - 1](std::size_t sample) {
    return levels[std::min(sample, white)];
  };
  pixels_.resize(4 * count);
  std::uint8_t* next = pixels_.data();
  for (std::size_t x = 0; x < count; ++x) {
    const std::uint16_t* pixel = &samples[x * step];
    for (std::size_t c = 0; c < 3; ++c) {
      int value = level(pixel[step < 3 ? 0 : c]);
      if (colours == Colours::inverted_grey) value = 255 - value;
      if (colours == Colours::cmyk) value = (255 - value) * (255 - level(pixel[3])) / 255;
      *next++ = static_cast<std::uint8_t>(value);
    }
    if (has_alpha) *next++ = level(pixel[step - 1]);
  }
  if (has_alpha) lay_on_white(pixels_.data(), count, format_.alpha);
  return pixels_.data();
}

Status convert_rows(const Decoder& decoder, const SampleFormat& format, const ReadSamples& read,
                    const TakeRow& take) {
  HYPS_TRY(SampleConverter converter, SampleConverter::open(format, decoder.stated_bits, read));
  std::int64_t rows = 0;
  return read([&](Samples row) {
    take(converter.to_rgb(row));
    return ++rows < decoder.needed_rows;
  });
}

}  // namespace hyps::image
