// Decodes PBM, PGM and PPM files. Their header is "P1" to "P6", the width, the height and, except
// in a PBM, the largest sample. The samples of P1 to P3 are text. '#' begins a comment.
#include <algorithm>
#include <charconv>
#include <optional>

#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/samples.hpp"

namespace hyps::image {
namespace {

bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

void skip_blanks(std::string_view& text) {
  while (!text.empty() && (is_space(text[0]) || text[0] == '#')) {
    const std::size_t end = text[0] == '#' ? text.find('\n') : 0;
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
}

// Takes blanks and a number from the front of `text`. The result is negative if there is none.
std::int64_t take_number(std::string_view& text, std::size_t max_digits = std::string_view::npos) {
  skip_blanks(text);
  std::int32_t number = -1;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + std::min(text.size(), max_digits), number);
  if (error != std::errc{}) return -1;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return number;
}

struct PnmHeader {
  Size size;
  SampleFormat format;
  bool is_text = false;

  [[nodiscard]] bool is_bitmap() const {
    return format.colours == SampleFormat::Colours::inverted_grey;
  }
  [[nodiscard]] std::size_t row_samples() const {
    return static_cast<std::size_t>(size.width) * format.per_pixel();
  }
  // In a text file, a row has at least this many bytes.
  [[nodiscard]] std::size_t row_bytes() const {
    if (is_text) return row_samples();
    return is_bitmap() ? (row_samples() + 7) / 8 : row_samples() * (format.max > 255 ? 2 : 1);
  }
};

std::optional<PnmHeader> take_pnm_header(std::string_view& text) {
  using enum SampleFormat::Colours;
  if (text.size() < 2 || text[0] != 'P' || text[1] < '1' || text[1] > '6') return std::nullopt;
  const int kind = text[1] - '0';
  text.remove_prefix(2);
  PnmHeader header;
  header.is_text = kind <= 3;
  header.format.colours = kind % 3 == 1 ? inverted_grey : kind % 3 == 2 ? grey : rgb;
  header.size.width = take_number(text);
  header.size.height = take_number(text);
  const std::int64_t max = header.is_bitmap() ? 1 : take_number(text);
  if (header.size.width < 0 || header.size.height < 0 || max < 1 || max > SampleFormat::kMax ||
      text.empty() || !is_space(text[0])) {
    return std::nullopt;
  }
  header.format.max = static_cast<unsigned>(max);
  text.remove_prefix(1);
  return header;
}

// A file may hold several images, one after the other.
std::size_t count_pnm_images(std::string_view text) {
  std::size_t count = 0;
  while (const auto header = take_pnm_header(text)) {
    ++count;
    if (!check_size(header->size)) break;
    const std::size_t bytes = header->row_bytes() * static_cast<std::size_t>(header->size.height);
    if (!header->is_text) text.remove_prefix(std::min(text.size(), bytes));
    while (header->is_text && take_number(text, 1) >= 0) {
    }
    skip_blanks(text);
  }
  return count;
}

class PnmDecoder final : public Decoder {
 public:
  PnmDecoder(const PnmHeader& header, std::string_view pixels) : header_(header), pixels_(pixels) {
    size = header.size;
  }

  Status read(const TakeRow& take, std::int64_t /*spare_bytes*/) override {
    if (pixels_.size() / header_.row_bytes() < static_cast<std::size_t>(size.height))
      return broken("PNM", "the file ends early");
    return convert_rows(*this, header_.format, std::bind_front(&PnmDecoder::read_samples, this),
                        take);
  }

 private:
  Status read_samples(const TakeSamples& take) const {
    std::string_view rest = pixels_;
    std::vector<std::uint16_t> row(header_.row_samples());
    for (std::int64_t y = 0; y < size.height; ++y) {
      if (header_.is_text) {
        HYPS_CHECK(take_text_row(rest, row));
      } else {
        take_binary_row(rest, row);
      }
      if (!take(row)) break;
    }
    return {};
  }

  Status take_text_row(std::string_view& rest, std::vector<std::uint16_t>& row) const {
    for (std::uint16_t& sample : row) {
      const std::int64_t number = header_.is_bitmap() ? take_number(rest, 1) : take_number(rest);
      if (number < 0 || number > header_.format.max)
        return broken("PNM", "its data is damaged or ends early");
      sample = static_cast<std::uint16_t>(number);
    }
    return {};
  }

  void take_binary_row(std::string_view& rest, std::vector<std::uint16_t>& row) const {
    if (header_.format.max > 255) {
      for (std::size_t i = 0; i < row.size(); ++i)
        row[i] = static_cast<std::uint16_t>(number_at(rest, 2 * i, 2, Order::big));
    } else if (header_.is_bitmap()) {
      for (std::size_t i = 0; i < row.size(); ++i) row[i] = packed_sample(rest, i, 1);
    } else {
      for (std::size_t i = 0; i < row.size(); ++i) row[i] = static_cast<std::uint8_t>(rest[i]);
    }
    rest.remove_prefix(header_.row_bytes());
  }

  PnmHeader header_;
  std::string_view pixels_;
};

}  // namespace

OpenDecoder open_pnm(const Blob& bytes) {
  std::string_view text = bytes.text();
  const auto header = take_pnm_header(text);
  if (!header) return broken("PNM", "its header is damaged or ends early");
  if (const std::size_t count = count_pnm_images(bytes.text()); count > 1)
    return several_images("PNM", count, "images", "pamsplit FILE image-%d.pnm");
  return OpenDecoder(std::make_unique<PnmDecoder>(*header, text));
}

}  // namespace hyps::image
