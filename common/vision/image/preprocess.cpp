#include <algorithm>
#include <array>
#include <memory>
#include <type_traits>
#include <utility>

#include "common/model/cnn/canvas.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/exif.hpp"
#include "common/vision/image/fit.hpp"

namespace hyps::image {
namespace {

// What is given for all channels at once, or for each in their order, in the order of the pixels.
std::array<std::uint8_t, 3> padding_of(const Preprocess& settings) {
  std::array<std::uint8_t, 3> colour{};
  for (std::size_t c = 0; c < colour.size(); ++c) {
    colour.at(settings.bgr ? 2 - c : c) = settings.pad[settings.pad.size() == 1 ? 0 : c];
  }
  return colour;
}

// ITU-R 601 in 16-bit fixed point; the three sum to 65536.
std::uint8_t luma_of(const std::uint8_t* rgb) {
  const unsigned luma = rgb[0] * 19595U + rgb[1] * 38470U + rgb[2] * 7471U;
  return static_cast<std::uint8_t>((luma + 32768U) >> 16);
}

// What each of the 256 values becomes in channel c of the result.
template <typename Element>
std::array<Element, 256> table_of(const Preprocess& settings, std::size_t c) {
  const double mean = settings.mean[settings.mean.size() == 1 ? 0 : c];
  const double deviation = settings.deviation[settings.deviation.size() == 1 ? 0 : c];
  std::array<Element, 256> table{};
  for (std::size_t x = 0; x < table.size(); ++x) {
    // Exact product: 8 bits times 24 fit a double, so fused or not gives the same bits.
    const double scaled = static_cast<double>(x) * static_cast<double>(settings.scale);
    table[x] = static_cast<Element>((scaled - mean) / deviation);
  }
  return table;
}

// Writes the whole input: the pixels where the fit places them, and padding around them. It may
// take the pixels' memory.
template <typename Element>
Blob normalised(Pixels& pixels, const Fit& fit, const Target& target, const Preprocess& settings) {
  // An input of bytes takes the values unchanged, so the pixels themselves may be the input.
  if (std::is_same_v<Element, std::uint8_t> && settings.channels_last && !settings.bgr &&
      pixels.width == target.width && pixels.height == target.height) {
    return Blob::of(std::move(pixels.data));
  }
  const std::int64_t channels = pixels.channels;
  const std::int64_t plane = target.width * target.height;
  const std::int64_t step = settings.channels_last ? channels : 1;
  const auto count = static_cast<std::size_t>(plane * channels);
  const std::shared_ptr<Element[]> values = std::make_unique_for_overwrite<Element[]>(count);
  for (std::int64_t c = 0; c < channels; ++c) {
    const auto table = table_of<Element>(settings, static_cast<std::size_t>(c));
    const std::int64_t from = settings.bgr ? 2 - c : c;
    const Element padding = table[padding_of(settings).at(static_cast<std::size_t>(from))];
    for (std::int64_t y = 0; y < target.height; ++y) {
      Element* row =
          values.get() + (settings.channels_last ? c : c * plane) + y * target.width * step;
      const std::int64_t inside = y - fit.y.before;
      const bool has_pixels = inside >= 0 && inside < pixels.height;
      if (!has_pixels || pixels.width < target.width) {
        for (std::int64_t x = 0; x < target.width; ++x) row[x * step] = padding;
      }
      if (!has_pixels) continue;
      const std::uint8_t* source = pixels.data.data() + inside * pixels.width * channels + from;
      row += fit.x.before * step;
      const std::int64_t width = pixels.width;
#pragma GCC unroll 4
      for (std::int64_t x = 0; x < width; ++x) row[x * step] = table[source[x * channels]];
    }
  }
  return {values, std::as_bytes(std::span(values.get(), count))};
}

// The picture is resized as it is stored, in the order of directions that it has upright, and
// turned then.
Resizer resizer_of(Fit fit, const Turn& turn, const Preprocess& settings) {
  fit.x.axis.is_mirrored = turn.mirrors_x;
  fit.y.axis.is_mirrored = turn.mirrors_y;
  const int channels = settings.gray ? 1 : 3;
  if (turn.swaps) return {fit.y.axis, fit.x.axis, channels, settings.filter, Direction::vertical};
  return {fit.x.axis, fit.y.axis, channels, settings.filter, Direction::horizontal};
}

Pixels turned(Pixels pixels, const Turn& turn) {
  if (!turn.swaps && !turn.mirrors_x && !turn.mirrors_y) return pixels;
  const Size size = upright({pixels.width, pixels.height}, turn);
  Pixels result{static_cast<int>(size.width), static_cast<int>(size.height), pixels.channels, {}};
  result.data.resize(pixels.data.size());
  const std::int64_t stride = std::int64_t{pixels.width} * pixels.channels;
  for (std::int64_t y = 0; y < pixels.height; ++y) {
    put_row(pixels.data.data() + y * stride, y, turn, result);
  }
  return result;
}

// What of a side lies in this part of the input.
Side within(const Side& side, cnn::Range part) {
  const std::int64_t begin = std::max(side.before, part.begin);
  const std::int64_t end = std::max(begin, std::min(side.before + side.axis.count, part.end));
  Side inside = side;
  inside.axis.first += begin - side.before;
  inside.axis.count = end - begin;
  inside.before = inside.axis.count == 0 ? 0 : begin - part.begin;
  return inside;
}

// Makes a model's input of a picture that comes row by row as it is stored.
class Preparation {
 public:
  // With a decoder, the rows have its size, which this may reduce.
  static Result<Preparation> of(Size stored, int orientation, const Preprocess& settings,
                                const cnn::Value& input, const cnn::Region& part = {},
                                Decoder* decoder = nullptr) {
    HYPS_TRY(Target target, target_of(input, settings));
    const Turn turn = settings.upright ? turn_of(orientation) : Turn{};
    HYPS_TRY(Fit fit, fit_of(upright(stored, turn), settings, target));
    if (settings.scales_jpeg && decoder != nullptr) {
      decoder->reduce_towards(upright({fit.x.axis.target, fit.y.axis.target}, turn));
      stored = decoder->size;
      fit.x.axis.source = upright(stored, turn).width;
      fit.y.axis.source = upright(stored, turn).height;
    }
    if (settings.max_size > 0) {
      target.height = fit.y.axis.count;
      target.width = fit.x.axis.count;
    } else if (!part.empty()) {
      fit.y = within(fit.y, part.at(0));
      fit.x = within(fit.x, part.at(1));
      target.height = part[0].size();
      target.width = part[1].size();
    }
    return Preparation(stored, turn, fit, target, settings);
  }

  [[nodiscard]] std::int64_t held_bytes() const { return resizer_.held_bytes(); }

  void add(const std::uint8_t* rgb) {
    for (std::size_t x = 0; x < luma_.size(); ++x) luma_[x] = luma_of(rgb + 3 * x);
    resizer_.add(settings_.gray ? luma_.data() : rgb);
  }

  // REQUIRES: all rows were added.
  cnn::Tensor take(const cnn::Value& input, const cnn::Region& part = {}) {
    const cnn::DType type = input.type;
    Pixels pixels = turned(resizer_.take(), turn_);
    const auto normalise = type == cnn::DType::f32   ? normalised<float>
                           : type == cnn::DType::i32 ? normalised<std::int32_t>
                                                     : normalised<std::uint8_t>;
    cnn::Tensor tensor{type, input.shape, normalise(pixels, fit_, target_, settings_)};
    if (settings_.channels_last) return tensor;
    tensor.shape = {1, target_.channels, target_.height, target_.width};
    if (settings_.max_size == 0) return tensor;
    return cnn::crop(cnn::on_canvas(tensor, input.shape, fit_.is_transposed), part);
  }

 private:
  Preparation(const Size& stored, const Turn& turn, const Fit& fit, const Target& target,
              const Preprocess& settings)
      : turn_(turn),
        fit_(fit),
        target_(target),
        settings_(settings),
        resizer_(resizer_of(fit, turn, settings)),
        luma_(settings.gray ? static_cast<std::size_t>(stored.width) : 0) {}

  Turn turn_;
  Fit fit_;
  Target target_;
  Preprocess settings_;
  Resizer resizer_;
  std::vector<std::uint8_t> luma_;  // of a row
};

Placement placed(const Size& stored, int orientation, const Preprocess& settings,
                 const cnn::Value& input) {
  const Size seen = upright(stored, turn_of(orientation));
  return placement_in(static_cast<int>(seen.width), static_cast<int>(seen.height), settings, input);
}

}  // namespace

Result<cnn::Tensor> preprocess(const Image& image, const Preprocess& settings,
                               const cnn::Value& input) {
  HYPS_TRY(Preparation preparation,
           Preparation::of({image.width, image.height}, image.orientation, settings, input));
  const std::int64_t stride = 3 * std::int64_t{image.width};
  for (std::int64_t y = 0; y < image.height; ++y) {
    preparation.add(image.rgb.data() + y * stride);
  }
  return preparation.take(input);
}

Result<Prepared> prepare(Decoder& decoder, int orientation, const Preprocess& settings,
                         const cnn::Value& input, std::int64_t most_bytes,
                         const cnn::Region& part) {
  const Size stored = decoder.size;
  HYPS_TRY(Preparation preparation,
           Preparation::of(stored, orientation, settings, input, part, &decoder));
  HYPS_CHECK(read_within({most_bytes, preparation.held_bytes()}, decoder,
                         [&](const std::uint8_t* row) { preparation.add(row); }));
  return Prepared{preparation.take(input, part), placed(stored, orientation, settings, input)};
}

Result<Prepared> preprocess(const Blob& file, const Preprocess& settings, const cnn::Value& input,
                            std::int64_t most_bytes, const cnn::Region& part) {
  HYPS_TRY(const auto decoder, open(file, settings.bits));
  const int orientation = settings.upright ? orientation_in(file) : 1;
  return prepare(*decoder, orientation, settings, input, most_bytes, part);
}

Result<Placement> placement_in(const Blob& file, const Preprocess& settings,
                               const cnn::Value& input) {
  HYPS_TRY(const auto decoder, open(file));
  const int orientation = settings.upright ? orientation_in(file) : 1;
  HYPS_TRY(const Target target, target_of(input, settings));
  const Size seen = upright(decoder->size, turn_of(orientation));
  HYPS_CHECK(fit_of(seen, settings, target));
  return placed(decoder->size, orientation, settings, input);
}

}  // namespace hyps::image
