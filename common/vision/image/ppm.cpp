// Binary PPM: "P6", width, height, largest value, one white space, then the pixels. '#' starts a
// comment that runs to the end of its line.
#include <algorithm>
#include <charconv>

#include "common/vision/image/decoders.hpp"

namespace hyps::image {
namespace {

bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// Takes white space, comments and a number from the front of `text`; -1 if there is none.
std::int64_t take_number(std::string_view& text) {
  while (!text.empty() && (is_space(text[0]) || text[0] == '#')) {
    const std::size_t end = text[0] == '#' ? text.find('\n') : 0;
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
  std::int32_t number = -1;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{}) return -1;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return number;
}

std::uint8_t scaled(unsigned value, unsigned largest) {
  if (value > largest) value = largest;
  return static_cast<std::uint8_t>((value * 255 + largest / 2) / largest);
}

class PpmDecoder final : public Decoder {
 public:
  PpmDecoder(const Size& sides, unsigned largest, std::string_view pixels)
      : largest_(largest), pixels_(pixels) {
    size = sides;
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    const std::size_t wide = largest_ > 255 ? 2 : 1;
    const auto length = static_cast<std::size_t>(size.width) * 3;
    if (pixels_.size() / wide / length < static_cast<std::size_t>(size.height)) {
      return broken("PPM", "the file ends early");
    }
    std::vector<std::uint8_t> row(length);
    for (std::int64_t y = 0; y < std::min(size.height, needed_rows); ++y) {
      for (std::size_t k = 0; k < length; ++k) {
        unsigned value = static_cast<std::uint8_t>(pixels_[k * wide]);
        if (wide == 2) value = value << 8 | static_cast<std::uint8_t>(pixels_[k * 2 + 1]);
        row[k] = scaled(value, largest_);
      }
      take(row.data());
      pixels_.remove_prefix(length * wide);
    }
    return {};
  }

 private:
  unsigned largest_;
  std::string_view pixels_;  // not read yet
};

}  // namespace

OpenDecoder open_ppm(const Blob& bytes) {
  std::string_view text = bytes.text().substr(2);
  const std::int64_t width = take_number(text);
  const std::int64_t height = take_number(text);
  const std::int64_t largest = take_number(text);
  if (width < 0 || height < 0 || largest < 1 || largest > 65535 || text.empty() ||
      !is_space(text[0])) {
    return broken("PPM", "its header is not 'P6 width height maximum'");
  }
  text.remove_prefix(1);
  return OpenDecoder(
      std::make_unique<PpmDecoder>(Size{width, height}, static_cast<unsigned>(largest), text));
}

}  // namespace hyps::image
