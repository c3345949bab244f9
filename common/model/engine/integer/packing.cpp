// Transposes levels between channels-last maps and the plain uint8 tensors that cross a cut.
#include <algorithm>
#include <array>
#include <cstring>

#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/integer/levels.hpp"

namespace hyps::engine {
namespace {

constexpr std::uint8_t kLevelSign = 0x80;  // Flipping it turns an int8 level into its count.
constexpr std::int64_t kBlockSide = 16;
using ByteRow [[gnu::vector_size(kBlockSide)]] = std::uint8_t;

struct ByteMatrix {
  std::uint8_t* data;
  std::int64_t stride;
  [[nodiscard]] std::uint8_t* at(std::int64_t row, std::int64_t column) const {
    return data + row * stride + column;
  }
};

// Interleaving the upper and the lower rows four times transposes a block.
void transpose_block(const ByteMatrix& to, const ByteMatrix& from) {
  constexpr std::size_t kHalf = kBlockSide / 2;
  std::array<ByteRow, kBlockSide> rows;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    std::memcpy(&rows[i], from.at(static_cast<std::int64_t>(i), 0), sizeof(ByteRow));
  }
#pragma GCC unroll 4
  for (int pass = 0; pass < 4; ++pass) {
    const auto before = rows;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kHalf; ++i) {
      const ByteRow a = before[i];
      const ByteRow b = before[i + kHalf];
      rows[2 * i] =
          __builtin_shufflevector(a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
      rows[2 * i + 1] = __builtin_shufflevector(a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29,
                                                14, 30, 15, 31);
    }
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const ByteRow row = rows[i] ^ kLevelSign;
    std::memcpy(to.at(static_cast<std::int64_t>(i), 0), &row, sizeof(ByteRow));
  }
}

// `from` has so many rows and columns. The last blocks overlap their neighbours.
void transpose_levels(const ByteMatrix& to, const ByteMatrix& from, std::int64_t rows,
                      std::int64_t columns) {
  const std::int64_t side = std::min(rows, columns) < kBlockSide ? 1 : kBlockSide;
  for (std::int64_t i = 0; i < rows; i += side) {
    for (std::int64_t j = 0; j < columns; j += side) {
      const std::int64_t row = std::min(i, rows - side);
      const std::int64_t column = std::min(j, columns - side);
      if (side == 1) {
        *to.at(j, i) = *from.at(i, j) ^ kLevelSign;
      } else {
        transpose_block({to.at(column, row), to.stride}, {from.at(row, column), from.stride});
      }
    }
  }
}

void add_transposition(Builder& builder, const Levels& levels, BufferId plain, std::int64_t images,
                       bool packs) {
  const std::int64_t area = levels.pixels / images;
  const auto body = [=](const Addresses& addresses, const cnn::Range& pixels) {
    const ByteMatrix by_pixel{
        reinterpret_cast<std::uint8_t*>(addresses[levels.buffer]) + levels.offset, levels.stride};
    const ByteMatrix by_channel{reinterpret_cast<std::uint8_t*>(addresses[plain]), area};
    for (std::int64_t image = 0; image < images; ++image) {
      const ByteMatrix last{by_pixel.at(image * area + pixels.begin, 0), levels.stride};
      const ByteMatrix first{by_channel.at(image * levels.channels, pixels.begin), area};
      packs ? transpose_levels(first, last, pixels.size(), levels.channels)
            : transpose_levels(last, first, levels.channels, pixels.size());
    }
  };
  const auto work = static_cast<double>(levels.pixels * levels.channels);
  builder.add(std::make_unique<LoopStep>(split(area, kBlockSide, work), body),
              std::array{levels.buffer, plain}, packs ? "pack" : "unpack");
}

}  // namespace

void add_packing(Builder& builder, BufferId to, const Levels& from, std::int64_t images) {
  add_transposition(builder, from, to, images, /*packs=*/true);
}

void add_unpacking(Builder& builder, const Levels& to, BufferId from, std::int64_t images) {
  add_transposition(builder, to, from, images, /*packs=*/false);
}

}  // namespace hyps::engine
