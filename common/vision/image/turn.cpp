#include "common/vision/image/turn.hpp"

#include <array>

namespace hyps::image {

Turn turn_of(int orientation) {
  constexpr std::array<Turn, 8> kTurns{{{false, false, false},
                                        {false, true, false},
                                        {false, true, true},
                                        {false, false, true},
                                        {true, false, false},
                                        {true, true, false},
                                        {true, true, true},
                                        {true, false, true}}};
  const bool is_known = orientation >= 1 && orientation <= 8;
  return is_known ? kTurns.at(static_cast<std::size_t>(orientation - 1)) : Turn{};
}

Size upright(const Size& stored, const Turn& turn) {
  return turn.swaps ? Size{stored.height, stored.width} : stored;
}

void put_row(const std::uint8_t* row, std::int64_t y, const Turn& turn, Pixels& picture) {
  const std::int64_t channels = picture.channels;
  const std::int64_t line = picture.width * channels;
  const std::int64_t length = turn.swaps ? picture.height : picture.width;
  const std::int64_t left = turn.swaps ? y : 0;
  const std::int64_t top = turn.swaps ? 0 : y;
  const bool runs_back = turn.swaps ? turn.mirrors_y : turn.mirrors_x;
  const std::int64_t step = (turn.swaps ? line : channels) * (runs_back ? -1 : 1);
  std::int64_t at = (turn.mirrors_x ? picture.width - 1 - left : left) * channels +
                    (turn.mirrors_y ? picture.height - 1 - top : top) * line;
  for (std::int64_t x = 0; x < length; ++x, at += step) {
    for (std::int64_t c = 0; c < channels; ++c) {
      picture.data[static_cast<std::size_t>(at + c)] = *row++;
    }
  }
}

}  // namespace hyps::image
