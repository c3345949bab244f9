// Turns the samples of PNG, TIFF and PNM files into 8-bit RGB, and finds the depth of 16-bit ones.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "common/base/result.hpp"
#include "common/vision/image/alpha.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {

struct SampleFormat {
  enum class Colours : std::uint8_t { grey, inverted_grey, rgb, cmyk };
  static constexpr unsigned kMax = 65'535;

  Colours colours = Colours::rgb;
  Alpha alpha = Alpha::none;  // It follows a pixel's colours.
  unsigned max = kMax;        // The largest sample that the file can hold.
  // If `max` is kMax: the depth that the file declares, or 0, and whether the samples may have been
  // scaled up from that depth.
  int declared_bits = 0;
  bool may_be_scaled = false;

  [[nodiscard]] std::size_t colour_count() const {
    return colours == Colours::cmyk ? 4 : colours == Colours::rgb ? 3 : 1;
  }
  [[nodiscard]] std::size_t per_pixel() const {
    return colour_count() + (alpha == Alpha::none ? 0 : 1);
  }
};

using Samples = std::span<const std::uint16_t>;
// Gets the samples of whole pixels, and returns whether it wants more.
using TakeSamples = std::function<bool(Samples)>;
// Each call gives an image's samples from its beginning.
using ReadSamples = std::function<Status(const TakeSamples&)>;

class SampleConverter {
 public:
  // Reads as many samples as it takes to know their depth. Errors: those of `read`, and invalid if
  // the samples use only their low bits, and neither the file nor `stated_bits` explains that.
  static Result<SampleConverter> open(const SampleFormat& format, int stated_bits,
                                      const ReadSamples& read);

  // The result is valid until the next call.
  const std::uint8_t* to_rgb(Samples samples);

 private:
  SampleConverter(const SampleFormat& format, unsigned white);

  SampleFormat format_;
  std::vector<std::uint8_t> levels_;  // The 8-bit value of each sample up to white.
  std::vector<std::uint8_t> pixels_;
};

// Implements Decoder::read() for a source that gives one row at a time.
Status convert_rows(const Decoder& decoder, const SampleFormat& format, const ReadSamples& read,
                    const TakeRow& take);

}  // namespace hyps::image
