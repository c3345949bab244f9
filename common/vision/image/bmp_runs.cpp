#include "common/vision/image/bmp_runs.hpp"

#include "common/vision/image/byte_order.hpp"

namespace hyps::image {

// A pair of bytes is a count and the indices to repeat, or else 0 and a command.
Result<std::string> expand_bmp_runs(std::string_view runs, unsigned bits, const Size& size) {
  enum Command : std::uint8_t { kEndOfRow, kEndOfImage, kSkip };
  const auto width = static_cast<std::size_t>(size.width);
  const auto height = static_cast<std::size_t>(size.height);
  std::string indices(width * height, '\0');
  std::size_t x = 0;
  std::size_t y = 0;
  const auto put = [&](std::string_view packed, std::size_t count) {
    const std::size_t period = 8 * packed.size() / bits;
    // Some programs encode a row's padding too.
    for (std::size_t i = 0; i < count && x < width; ++i, ++x)
      indices[y * width + x] = static_cast<char>(packed_sample(packed, i % period, bits));
  };
  const auto byte_at = [&](std::size_t at) { return number_at(runs, at, 1, Order::little); };
  for (std::size_t at = 0; y < height; at += 2) {
    if (at + 2 > runs.size()) return broken("BMP", "the file ends early");
    const std::uint32_t count = byte_at(at);
    const std::uint32_t command = byte_at(at + 1);
    if (count > 0) {
      put(runs.substr(at + 1, 1), count);
    } else if (command == kEndOfRow) {
      x = 0;
      ++y;
    } else if (command == kEndOfImage) {
      break;
    } else if (command == kSkip) {
      x += byte_at(at + 2);
      y += byte_at(at + 3);
      at += 2;
    } else {  // This many indices follow, padded to an even number of bytes.
      const std::size_t bytes = (std::size_t{command} * bits + 15) / 16 * 2;
      if (at + 2 + bytes > runs.size()) return broken("BMP", "the file ends early");
      put(runs.substr(at + 2, bytes), command);
      at += bytes;
    }
  }
  return indices;
}

}  // namespace hyps::image
