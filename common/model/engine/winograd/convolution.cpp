#include "common/model/engine/winograd/convolution.hpp"

#include <algorithm>
#include <array>
#include <cmath>

#include "common/model/engine/vectors.hpp"

namespace hyps::engine::winograd {
namespace {

constexpr std::int64_t kOutputs = 64;  // of a piece
constexpr std::int64_t kLine = 16;     // floats in a line of the cache

std::int64_t pieces_of(std::int64_t whole, std::int64_t size) { return (whole + size - 1) / size; }
std::int64_t rounded_up(std::int64_t value, std::int64_t unit) {
  return pieces_of(value, unit) * unit;
}

std::int64_t tiles_of(const MapView& y) {
  return pieces_of(y.height, kTile) * pieces_of(y.width, kTile);
}

std::int64_t offset_of(const MapView& map, std::int64_t channel) {
  return channel / map.block * map.next_block + channel % map.block;
}

HYPS_INLINE void widen(const std::int8_t* levels, const float* scales, std::int64_t count,
                       float* __restrict to) {
  for (std::int64_t i = 0; i < count; ++i) to[i] = static_cast<float>(levels[i]) * scales[i];
}

}  // namespace

bool Convolution::pays(const Form& form) {
  const auto lanes = kernels().shape.lanes;
  const bool fits = form.inputs % lanes == 0 && form.x.block % lanes == 0 &&
                    (form.y.block % lanes == 0 || form.y.block >= form.outputs);
  // Instructions for four floats, as the compiler makes them for ARM.
  constexpr double kProduct = 1.3;
  constexpr double kWindowOfChannel = 240;
  constexpr double kResultsOfOutput = 180;
  constexpr double kWeight = 90;
  const auto tiles = static_cast<double>(tiles_of(form.y));
  const auto inputs = static_cast<double>(form.inputs);
  const auto outputs = static_cast<double>(padded(form.outputs));
  const auto groups = static_cast<double>(pieces_of(tiles_of(form.y), kernels().shape.tiles));
  const double turned = tiles * (kPoints * kProduct * inputs * outputs + kWindowOfChannel * inputs +
                                 kResultsOfOutput * outputs) +
                        groups * kWeight * inputs * outputs;
  const auto pixels = static_cast<double>(form.y.height * form.y.width);
  const double plain = pixels * 9 * kProduct * inputs * static_cast<double>(form.outputs);
  return fits && tiles_of(form.y) >= kernels().shape.fewest && turned < 0.8 * plain;
}

// Weights that cancel each other within the window leave small results on a map that hardly varies,
// and Winograd rounds the large terms otherwise than the plain sum does.
bool Convolution::is_precise(std::span<const float> weights, std::int64_t inputs) {
  // At most, on a nearly constant map of ones, for weights whose squares add up to one: measured.
  const double rounding = 3.4e-7 * std::cbrt(static_cast<double>(inputs));
  const auto row = static_cast<std::size_t>(inputs * 9);
  for (; !weights.empty(); weights = weights.subspan(row)) {
    double squares = 0;
    double result = 0;  // its square, each channel of the map being 1 or -1
    for (std::size_t channel = 0; channel < row; channel += 9) {
      double sum = 0;
      for (const double weight : weights.subspan(channel, 9)) {
        sum += weight;
        squares += weight * weight;
      }
      result += sum * sum;
    }
    if (!(rounding * std::sqrt(squares) <= 1e-5 * std::sqrt(result))) return false;
  }
  return true;
}

Convolution::Convolution(const Form& form)
    : form_(form),
      tiles_wide_(pieces_of(form.y.width, kTile)),
      tiles_(tiles_of(form.y)),
      // As equal as they get, or the last would turn its weights for a few tiles.
      in_piece_(pieces_of(tiles_, pieces_of(tiles_, kernels().shape.tiles))) {}

std::int64_t Convolution::padded(std::int64_t outputs) {
  return rounded_up(outputs, kernels().shape.columns);
}

std::vector<float> Convolution::packed(std::span<const float> weights, std::int64_t inputs,
                                       std::int64_t padded_inputs) {
  const auto columns = kernels().shape.columns;
  const auto row = inputs * 9;
  const auto outputs = static_cast<std::int64_t>(weights.size()) / row;
  std::vector<float> packed(static_cast<std::size_t>(padded(outputs) * padded_inputs * 9));
  for (std::int64_t m = 0; m < outputs; ++m) {
    const auto first = m / columns * columns * padded_inputs * 9 + m % columns;
    for (std::int64_t i = 0; i < row; ++i) {
      packed[static_cast<std::size_t>(first + i * columns)] =
          weights[static_cast<std::size_t>(m * row + i)];
    }
  }
  return packed;
}

// Of one lane.
std::int64_t Convolution::own_floats() const {
  const auto& shape = kernels().shape;
  const std::int64_t of_levels = form_.has_int8_weights ? kDepth * 9 * shape.columns : 0;
  return of_levels + kPoints * (shape.of_windows() + shape.of_weights() +
                                kOutputs / shape.columns * shape.of_products());
}

std::size_t Convolution::scratch_bytes(int lanes) const {
  return static_cast<std::size_t>(lanes * own_floats()) * sizeof(float);
}

struct Convolution::Piece {
  std::int64_t first_tile = 0;
  std::int64_t tiles = 0;
  std::int64_t first_output = 0;
  ConvMemory memory;  // of its image
};

void Convolution::run(const ConvMemory& memory, Pool& pool) const {
  const auto groups = pieces_of(tiles_, in_piece_);
  const auto of_image = groups * pieces_of(form_.outputs, kOutputs);
  pool.run(static_cast<int>(form_.x.images * of_image), [&](int number, int lane) {
    const auto image = number / of_image;
    const auto first_tile = number % groups * in_piece_;
    Piece piece{first_tile, std::min(in_piece_, tiles_ - first_tile),
                number % of_image / groups * kOutputs, memory};
    piece.memory.x += image * form_.x.next_image;
    piece.memory.y += image * form_.y.next_image;
    if (memory.residual != nullptr) piece.memory.residual += image * form_.residual.next_image;
    compute(piece, memory.scratch + lane * own_floats());
  });
}

void Convolution::compute(const Piece& piece, float* own) const {
  const auto& code = kernels();
  const auto& shape = code.shape;
  const auto last = std::min(piece.first_output + kOutputs, form_.outputs);
  float* const windows = own;
  float* const weights = windows + kPoints * shape.of_windows();
  float* const products = weights + kPoints * shape.of_weights();
  float* const levels = products + kOutputs / shape.columns * kPoints * shape.of_products();
  const std::int64_t per_float = form_.has_int8_weights ? sizeof(float) : 1;  // weights
  const auto products_of = [&](std::int64_t output) {
    const auto block = (output - piece.first_output) / shape.columns;
    return products + block * kPoints * shape.of_products() + output % shape.columns;
  };
  for (std::int64_t c = 0; c < form_.inputs; c += kDepth) {
    const auto depth = std::min(kDepth, form_.inputs - c);
    for (std::int64_t i = 0; i < piece.tiles; ++i) {
      turn_window(piece, piece.first_tile + i, c, windows + i * depth);
    }
    for (auto m = piece.first_output; m < last; m += shape.columns) {
      const auto weights_at = [&](std::int64_t output, std::int64_t channel) {
        return piece.memory.weights +
               (output * form_.inputs + channel * shape.columns) * 9 / per_float;
      };
      code.take_weights(
          form_.has_int8_weights ? widened(piece.memory, m, c, levels) : weights_at(m, c), depth,
          weights);
      // Those that come next, while these are multiplied: they would be waited for otherwise.
      const bool is_last = m + shape.columns >= last;
      const float* next =
          is_last ? weights_at(piece.first_output, c + depth) : weights_at(m + shape.columns, c);
      const auto ahead =
          is_last && c + depth >= form_.inputs ? 0 : depth * shape.columns * 9 / per_float;
      for (std::int64_t p = 0; p < kPoints; ++p) {
        for (auto i = ahead * p / kPoints; i < ahead * (p + 1) / kPoints; i += kLine) {
          __builtin_prefetch(next + i, 0, 2);
        }
        code.multiply(windows + p * shape.of_windows(), weights + p * shape.of_weights(), depth,
                      piece.tiles, c > 0, products_of(m) + p * shape.of_products());
      }
    }
  }
  for (auto m = piece.first_output; m < last; m += shape.lanes) {
    for (std::int64_t i = 0; i < piece.tiles; ++i) {
      write_tile(piece, piece.first_tile + i, m, products_of(m) + i * shape.columns);
    }
  }
}

// Writes the int8 weights of one group of columns and up to kDepth channels as floats.
const float* Convolution::widened(const ConvMemory& memory, std::int64_t output,
                                  std::int64_t channel, float* to) const {
  const std::int64_t row = 9 * kernels().shape.columns;
  const auto* levels = reinterpret_cast<const std::int8_t*>(memory.weights) +
                       output * form_.inputs * 9 + channel * row;
  const float* scales = memory.bias + padded(form_.outputs) + output * 9;
  const std::int64_t depth = std::min(kDepth, form_.inputs - channel);
  vectorised([&]<int>() {
    for (std::int64_t c = 0; c < depth; ++c) widen(levels + c * row, scales, row, to + c * row);
  });
  return to;
}

// Of kDepth channels from `channel` on, or of those that are left.
void Convolution::turn_window(const Piece& piece, std::int64_t tile, std::int64_t channel,
                              float* to) const {
  const auto& map = form_.x;
  const auto top = tile / tiles_wide_ * kTile - form_.pad_above;
  const auto left = tile % tiles_wide_ * kTile - form_.pad_left;
  const auto row = map.width * map.next_pixel;
  const bool inside =
      top >= 0 && left >= 0 && top + kWindow <= map.height && left + kWindow <= map.width;
  const auto last = std::min(channel + kDepth, form_.inputs);
  for (auto c = channel; c < last;) {
    const auto channels = std::min(last - c, map.block - c % map.block);
    const float* from = piece.memory.x + offset_of(map, c);
    std::array<float, kPoints * kDepth> padded;  // NOLINT(*-member-init): filled where it is used
    Patch<const float> window{from + top * row + left * map.next_pixel, row, map.next_pixel};
    if (!inside) {
      std::fill_n(padded.data(), kPoints * channels, 0.0F);
      for (auto y = std::max<std::int64_t>(0, -top); y < std::min(kWindow, map.height - top); ++y) {
        for (auto x = std::max<std::int64_t>(0, -left); x < std::min(kWindow, map.width - left);
             ++x) {
          // Of few bytes each: a call of memmove would take longer than they do.
          const float* pixel = from + (top + y) * row + (left + x) * map.next_pixel;
          float* into = padded.data() + (y * kWindow + x) * channels;
          for (std::int64_t i = 0; i < channels; i += 4) store<4>(into + i, load<4>(pixel + i));
        }
      }
      window = {padded.data(), kWindow * channels, channels};
    }
    kernels().take_map(window, channels, to + c - channel);
    c += channels;
  }
}

void Convolution::write_tile(const Piece& piece, std::int64_t tile, std::int64_t output,
                             const float* products) const {
  const auto lanes = kernels().shape.lanes;
  const auto top = tile / tiles_wide_ * kTile;
  const auto left = tile % tiles_wide_ * kTile;
  const auto patch_of = [&](auto* floats, const MapView& map) {
    const auto row = map.width * map.next_pixel;
    return Patch<std::remove_pointer_t<decltype(floats)>>{
        floats + offset_of(map, output) + top * row + left * map.next_pixel, row, map.next_pixel};
  };
  const auto to = patch_of(piece.memory.y, form_.y);
  Patch<const float> added;
  if (piece.memory.residual != nullptr) added = patch_of(piece.memory.residual, form_.residual);
  const auto rows = std::min(kTile, form_.y.height - top);
  const auto pixels = std::min(kTile, form_.y.width - left);
  const auto outputs = std::min(lanes, form_.outputs - output);
  const float* bias = piece.memory.bias + output;
  if (rows == kTile && pixels == kTile && outputs == lanes) {
    kernels().give_results(products, bias, added, form_.ending, to);
    return;
  }
  // A tile that the map has a part of only.
  const auto copy = [&](const auto& from, const Patch<float>& into) {
    for (std::int64_t y = 0; y < rows; ++y) {
      for (std::int64_t x = 0; x < pixels; ++x) {
        std::copy_n(from.first + y * from.below + x * from.beside, outputs,
                    into.first + y * into.below + x * into.beside);
      }
    }
  };
  std::array<float, kTile * kTile * kMostLanes> whole{};
  const Patch<float> results{whole.data(), kTile * lanes, lanes};
  if (added.first != nullptr) {
    copy(added, results);
    added = {results.first, results.below, results.beside};
  }
  kernels().give_results(products, bias, added, form_.ending, results);
  copy(results, to);
}

}  // namespace hyps::engine::winograd
