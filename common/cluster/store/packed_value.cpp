#include "common/cluster/store/packed_value.hpp"

#include <fmt/format.h>

#include <charconv>

#include "common/base/compression/compress.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {
namespace {

using compression::Pieces;

constexpr std::size_t kMinPackedBytes = std::size_t{64} << 10U;
constexpr std::size_t kSampleBytes = std::size_t{16} << 10U;

Pieces compress(const Blob& value) {
  return {{compression::compress(value.bytes()), value.size()}};
}

bool shrinks(const Pieces& pieces, std::size_t size) {
  return static_cast<double>(compression::data_bytes(pieces)) <=
         static_cast<double>(size) * compression::kMaxStoredRatio;
}

Blob join(const Pieces& pieces) {
  if (pieces.size() == 1) return pieces.front().data;
  std::string bytes;
  bytes.reserve(compression::data_bytes(pieces));
  for (const compression::Piece& piece : pieces) bytes += piece.data.text();
  return Blob::of(std::move(bytes));
}

// Takes `mark` and the number after it from the front of `text`. RocksDB has no larger values.
std::optional<std::uint32_t> take_number(std::string_view& text, char mark) {
  if (!text.starts_with(mark)) return std::nullopt;
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.data() + 1, text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

std::optional<Pieces> pieces_of(std::string_view header, Blob bytes) {
  auto left = take_number(header, kPacked);
  if (!left) return std::nullopt;
  Pieces pieces;
  for (bool is_last = false; !is_last;) {
    is_last = header.empty();
    const auto raw = is_last ? left : take_number(header, ' ');
    const std::optional<std::size_t> stored =
        is_last ? std::optional(bytes.size())
                : std::optional<std::size_t>(take_number(header, ':'));
    if (!raw || !stored || *raw > *left || *stored > *raw || *stored > bytes.size())
      return std::nullopt;
    pieces.push_back({bytes.slice(0, *stored), *stored == *raw ? 0 : *raw});
    bytes = bytes.slice(*stored, bytes.size() - *stored);
    *left -= *raw;
  }
  return pieces;
}

}  // namespace

std::optional<PackedValue> pack_value(std::string_view key, const Blob& value, Pieces pieces) {
  if (!key.starts_with(kCheckpointPrefix) || value.size() < kMinPackedBytes) return std::nullopt;
  if (pieces.empty()) {
    if (value.text().starts_with("\xff\xd8\xff")) return std::nullopt;  // It is a JPEG.
    // A sample shows cheaply that another image file does not shrink.
    const std::size_t middle = value.size() / 2 / kSampleBytes * kSampleBytes;
    if (!shrinks(compress(value.slice(middle, kSampleBytes)), kSampleBytes)) return std::nullopt;
    pieces = compress(value);
  }
  if (!shrinks(pieces, value.size())) return std::nullopt;
  std::string header = kPacked + std::to_string(value.size());
  for (const compression::Piece& piece : std::span(pieces).first(pieces.size() - 1))
    header += fmt::format(" {}:{}", piece.size(), piece.data.size());
  return PackedValue{std::move(header), join(pieces)};
}

Result<Blob> unpack_value(const PackedValue& packed) {
  const auto pieces = pieces_of(packed.header, packed.bytes);
  if (!pieces) return Error{ErrorKind::corrupt, "the sizes of a compressed checkpoint are damaged"};
  return compression::expand(*pieces);
}

}  // namespace hyps::store
