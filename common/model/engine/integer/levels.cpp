#include "common/model/engine/integer/levels.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include "common/model/engine/executor/loop_nest.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/vectors.hpp"

#if defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace hyps::engine {
namespace {

using cnn::Quantiser;

// One side of a conversion. The offset and the stride count elements.
template <typename Element>
struct Side {
  BufferId buffer = 0;
  std::int64_t offset = 0;
  std::int64_t stride = 0;

  [[nodiscard]] Element* at(const Addresses& addresses, std::int64_t pixel) const {
    return reinterpret_cast<Element*>(addresses[buffer]) + offset + pixel * stride;
  }
};

Side<std::int8_t> side_of(const Levels& levels) {
  return {levels.buffer, levels.offset, levels.stride};
}

Side<float> side_of(const Place& place) {
  return {place.buffer, static_cast<std::int64_t>(place.offset / sizeof(float)),
          pixels_of(place.desc).value().stride};
}

// `rows` runs of `length` elements.
template <typename To, typename From>
struct Runs {
  To* to;
  const From* from;
  std::int64_t rows;
  std::int64_t length;
  std::int64_t to_stride;
  std::int64_t from_stride;
};

// Adds a step that calls convert(runs) for ranges of the pixels of `shape`.
template <typename To, typename From, typename Convert>
void add_conversion(Builder& builder, const Levels& shape, Side<To> to, Side<From> from,
                    const std::string& name, const Convert& convert) {
  const std::int64_t channels = shape.channels;
  const auto body = [=](const Addresses& addresses, const cnn::Range& range) {
    const bool is_dense = to.stride == channels && from.stride == channels;
    convert(Runs<To, From>{to.at(addresses, range.begin), from.at(addresses, range.begin),
                           is_dense ? 1 : range.size(), channels * (is_dense ? range.size() : 1),
                           to.stride, from.stride});
  };
  const double work = kMoveCost * static_cast<double>(shape.pixels * channels);
  builder.add(std::make_unique<LoopStep>(split(shape.pixels, 1, work), body),
              std::array{to.buffer, from.buffer}, name);
}

template <typename To, typename From, typename Function>
HYPS_INLINE void convert_each(const Runs<To, From> runs, const Function f) {
  for (std::int64_t row = 0; row < runs.rows; ++row) {
    To* __restrict to = runs.to + row * runs.to_stride;
    const From* __restrict from = runs.from + row * runs.from_stride;
#pragma GCC unroll 4
    for (std::int64_t i = 0; i < runs.length; ++i) to[i] = f(from[i]);
  }
}

// Indexed by a level's bits.
using ByteTable = std::array<std::uint8_t, Quantiser::kLevels>;

void look_up(Runs<std::int8_t, std::int8_t> runs, const ByteTable& table) {
#if defined(__aarch64__)
  // One instruction looks up 16 bytes in a quarter of the table.
  const uint8x16x4_t first = vld1q_u8_x4(table.data());
  const uint8x16x4_t second = vld1q_u8_x4(table.data() + 64);
  const uint8x16x4_t third = vld1q_u8_x4(table.data() + 128);
  const uint8x16x4_t fourth = vld1q_u8_x4(table.data() + 192);
  const std::int64_t full = runs.length / 16 * 16;
  for (std::int64_t row = 0; row < runs.rows; ++row) {
    for (std::int64_t i = 0; i < full; i += 16) {
      const uint8x16_t x = vreinterpretq_u8_s8(vld1q_s8(runs.from + row * runs.from_stride + i));
      uint8x16_t y = vqtbx4q_u8(vqtbl4q_u8(first, x), second, x ^ 64);
      y = vqtbx4q_u8(vqtbx4q_u8(y, third, x ^ 128), fourth, x ^ 192);
      vst1q_s8(runs.to + row * runs.to_stride + i, vreinterpretq_s8_u8(y));
    }
  }
  if (full == runs.length) return;
  runs.to += full;
  runs.from += full;
  runs.length -= full;
#endif
  for (std::int64_t row = 0; row < runs.rows; ++row) {
    std::int8_t* to = runs.to + row * runs.to_stride;
    const std::int8_t* from = runs.from + row * runs.from_stride;
#pragma GCC unroll 4
    for (std::int64_t i = 0; i < runs.length; ++i) {
      to[i] = static_cast<std::int8_t>(table[static_cast<std::uint8_t>(from[i])]);
    }
  }
}

// The index of a level's bits in a list that begins with the lowest level, and the reverse.
std::size_t flip_sign(std::size_t index) { return index ^ (Quantiser::kLevels / 2); }

PixelOp looking_up(const PixelMap& to, const PixelMap& from, const ByteTable& table) {
  const bool flips_sign =
      std::ranges::equal(table, std::views::iota(std::size_t{0}, table.size()), {}, {}, flip_sign);
  const auto run = [=](const Addresses& addresses, const MapPatch& patch) {
    const auto& [pixels, channels] = patch;
    const bool is_dense = to.stride == channels.size() && from.stride == channels.size();
    const auto at = [&](const PixelMap& map) {
      return reinterpret_cast<std::int8_t*>(
          map.at(addresses, patch.pixels.begin, patch.channels.begin));
    };
    const Runs<std::int8_t, std::int8_t> runs{at(to),
                                              at(from),
                                              is_dense ? 1 : pixels.size(),
                                              channels.size() * (is_dense ? pixels.size() : 1),
                                              to.stride,
                                              from.stride};
    if (!flips_sign || runs.to == runs.from) return look_up(runs, table);
    vectorised([&]<int>() {
      convert_each(runs, [](std::int8_t level) { return static_cast<std::int8_t>(level ^ -128); });
    });
  };
  return {"lookup", kMoveCost, {to, from}, run};
}

// Comparing each term with a bound that it never exceeds keeps the compiler from fusing its product
// with the sum, which would round differently from the reference.
HYPS_INLINE void add_levels(std::int8_t* __restrict y, const std::int8_t* addend,
                            std::int64_t count, const std::array<Quantiser, 3> quantisers) {
  const auto term = [](const Quantiser& quantiser, int level) {
    const float value = quantiser.value_of(level);
    const float bound = quantiser.value_of(Quantiser::kHighest);
    return value < bound ? value : bound;
  };
  for (std::int64_t i = 0; i < count; ++i)
    y[i] = quantisers[0].level_of(term(quantisers[1], y[i]) + term(quantisers[2], addend[i]));
}

}  // namespace

std::optional<Quantiser> linear_form(const std::vector<float>& values) {
  const auto zero = std::ranges::find(values, 0.0F);
  if (zero == values.end()) return std::nullopt;
  const Quantiser quantiser{zero == values.begin() ? zero[1] : -zero[-1],
                            static_cast<int>(zero - values.begin()) + Quantiser::kLowest};
  return quantiser.values() == values ? std::optional(quantiser) : std::nullopt;
}

std::vector<float> with_halves_swapped(std::vector<float> values) {
  std::ranges::rotate(values, values.begin() - Quantiser::kLowest);
  return values;
}

bool is_lossless(const std::vector<float>& values, const Quantiser& quantiser) {
  return std::ranges::all_of(
      values, [&](float value) { return quantiser.value_of(quantiser.level_of(value)) == value; });
}

Levels new_levels(Builder& builder, const cnn::Shape& shape, std::vector<float> values) {
  const std::int64_t count = cnn::element_count(shape);
  return {builder.scratch(static_cast<std::size_t>(count)),
          0,
          count / shape[1],
          shape[1],
          shape[1],
          std::move(values)};
}

void add_quantising(Builder& builder, const Levels& to, const Place& from,
                    const Quantiser& quantiser) {
  add_conversion(builder, to, side_of(to), side_of(from), "quantise", [quantiser](auto runs) {
    vectorised(
        [&]<int>() { convert_each(runs, [quantiser](float x) { return quantiser.level_of(x); }); });
  });
}

void add_quantising_planes(Builder& builder, const Levels& to, const Place& from,
                           std::int64_t images, const Quantiser& quantiser) {
  constexpr std::int64_t kChunk = 256;
  const std::int64_t area = to.pixels / images;
  const auto run = [=, y = to.map()](const Addresses& addresses, const cnn::Range& pixels) {
    const auto* x = reinterpret_cast<const float*>(addresses[from.buffer] + from.offset);
    std::array<std::int8_t, kChunk> chunk{};
    for (std::int64_t begin = pixels.begin; begin < pixels.end; begin += kChunk) {
      const std::int64_t count = std::min(kChunk, pixels.end - begin);
      for (std::int64_t plane = 0; plane < images * y.channels; ++plane) {
        const Runs<std::int8_t, float> runs{chunk.data(), x + plane * area + begin, 1, count, 0, 0};
        vectorised([&]<int>() {
          convert_each(runs, [quantiser](float value) { return quantiser.level_of(value); });
        });
        std::byte* __restrict out =
            y.at(addresses, plane / y.channels * area + begin, plane % y.channels);
#pragma GCC unroll 8
        for (std::int64_t i = 0, stride = y.stride; i < count; ++i) {
          out[i * stride] = static_cast<std::byte>(runs.to[i]);
        }
      }
    }
  };
  const double work = kMoveCost * static_cast<double>(to.pixels * to.channels);
  builder.add(std::make_unique<LoopStep>(split(area, kChunk, work), run),
              std::array{to.buffer, from.buffer}, "quantise");
}

PixelOp requantising(const Levels& to, const Levels& from, const Quantiser& quantiser) {
  ByteTable table{};
  for (std::size_t i = 0; i < table.size(); ++i) {
    table.at(flip_sign(i)) = static_cast<std::uint8_t>(quantiser.level_of(from.values[i]));
  }
  return looking_up(to.map(), from.map(), table);
}

Levels as_unsigned(Builder& builder, const Levels& from, const Quantiser& quantiser) {
  std::vector<float> values = with_halves_swapped(quantiser.values());
  if (from.values == values && from.stride == from.channels) return from;
  ByteTable table{};
  for (std::size_t i = 0; i < table.size(); ++i) {
    table.at(flip_sign(i)) =
        static_cast<std::uint8_t>(quantiser.level_of(from.values[i]) - Quantiser::kLowest);
  }
  Levels to = new_levels(builder, {1, from.channels, from.pixels}, std::move(values));
  add_pixel_op(builder, looking_up(to.map(), from.map(), table));
  return to;
}

Levels sorted(Builder& builder, const Levels& levels) {
  if (std::ranges::is_sorted(levels.values)) return levels;
  Levels result = new_levels(builder, {1, levels.channels, levels.pixels}, levels.values);
  std::ranges::sort(result.values);
  ByteTable table{};
  for (std::size_t i = 0; i < table.size(); ++i) {
    const auto rank =
        std::ranges::lower_bound(result.values, levels.values[i]) - result.values.begin();
    table.at(flip_sign(i)) = static_cast<std::uint8_t>(flip_sign(static_cast<std::size_t>(rank)));
  }
  add_pixel_op(builder, looking_up(result.map(), levels.map(), table));
  return result;
}

PixelOp combining(Builder& builder, const Levels& to, const Levels& a, const Levels& b,
                  const std::function<float(float, float)>& combine, const Quantiser& quantiser) {
  constexpr std::size_t kLevels = Quantiser::kLevels;
  const BufferId table = builder.constant(kLevels * kLevels, [&](std::byte* entry) {
    for (std::size_t i = 0; i < kLevels * kLevels; ++i) {
      entry[i] = static_cast<std::byte>(quantiser.level_of(
          combine(a.values[flip_sign(i / kLevels)], b.values[flip_sign(i % kLevels)])));
    }
  });
  const std::array maps{to.map(), a.map(), b.map()};
  const auto run = [=](const Addresses& addresses, const MapPatch& patch) {
    const std::byte* entries = addresses[table];
    const std::int64_t first = patch.channels.begin;
    for (std::int64_t pixel = patch.pixels.begin; pixel < patch.pixels.end; ++pixel) {
      std::byte* y = maps[0].at(addresses, pixel, first);
      const std::byte* row = maps[1].at(addresses, pixel, first);
      const std::byte* column = maps[2].at(addresses, pixel, first);
#pragma GCC unroll 8
      for (std::int64_t c = 0, count = patch.channels.size(); c < count; ++c) {
        y[c] = entries[static_cast<std::size_t>(row[c]) * kLevels +
                       static_cast<std::size_t>(column[c])];
      }
    }
  };
  return {"int8 arithmetic", kMoveCost, {maps[0], maps[1], maps[2], {table}}, run};
}

std::optional<PixelOp> adding_to(const Levels& sum, const Levels& addend,
                                 const Quantiser& quantiser) {
  const auto left = linear_form(sum.values);
  const auto right = linear_form(addend.values);
  if (!left || !right || widest_vector() == 4) return std::nullopt;
  const std::array maps{sum.map(), addend.map()};
  const std::array quantisers{quantiser, *left, *right};
  const auto run = [=](const Addresses& addresses, const MapPatch& patch) {
    const bool is_dense = std::ranges::count(maps, patch.channels.size(), &PixelMap::stride) == 2;
    const std::int64_t pixels = is_dense ? patch.pixels.size() : 1;
    vectorised([&]<int>() {
      for (std::int64_t pixel = patch.pixels.begin; pixel < patch.pixels.end; pixel += pixels) {
        const auto at = [&](const PixelMap& map) {
          return reinterpret_cast<std::int8_t*>(map.at(addresses, pixel, patch.channels.begin));
        };
        add_levels(at(maps[0]), at(maps[1]), pixels * patch.channels.size(), quantisers);
      }
    });
  };
  return PixelOp{"int8 arithmetic", kMoveCost, {maps[0], maps[1]}, run};
}

void add_dequantising(Builder& builder, const Place& to, const Levels& from) {
  const auto convert = [linear = linear_form(from.values), values = from.values](auto runs) {
    if (!linear) {
      const float* middle = values.data() - Quantiser::kLowest;
      return convert_each(runs, [middle](std::int8_t level) { return middle[level]; });
    }
    vectorised([&, quantiser = *linear]<int>() {
      convert_each(runs, [quantiser](std::int8_t level) { return quantiser.value_of(level); });
    });
  };
  add_conversion(builder, from, side_of(to), side_of(from), "dequantise", convert);
}

}  // namespace hyps::engine
