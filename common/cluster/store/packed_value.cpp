#include "common/cluster/store/packed_value.hpp"

#include <charconv>

#include "common/base/compression/compress.hpp"
#include "common/base/compression/incompressible.hpp"
#include "common/base/memory.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {
namespace {

constexpr std::size_t kMinPackedBytes = std::size_t{64} << 10U;
constexpr std::size_t kSampleBytes = std::size_t{16} << 10U;

std::optional<Blob> shrink(const Blob& value) {
  Blob bytes = compression::compress(value.bytes());
  if (bytes.size() > value.size() / 10 * 9) return std::nullopt;
  return bytes;
}

}  // namespace

std::optional<PackedValue> pack_value(std::string_view key, const Blob& value) {
  if (!key.starts_with(kCheckpointPrefix) || value.size() < kMinPackedBytes) return std::nullopt;
  if (compression::is_incompressible(value)) return std::nullopt;
  // A sample shows cheaply that another image file does not shrink.
  const std::size_t middle = value.size() / 2 / kSampleBytes * kSampleBytes;
  auto bytes = shrink(value.slice(middle, kSampleBytes)) ? shrink(value) : std::nullopt;
  if (!bytes) return std::nullopt;
  return PackedValue{kPacked + std::to_string(value.size()), std::move(*bytes)};
}

Result<Blob> unpack_value(const PackedValue& packed) {
  std::uint32_t size = 0;  // RocksDB has no larger values.
  const std::string& header = packed.header;
  if (std::from_chars(header.data() + 1, header.data() + header.size(), size).ec != std::errc())
    return Error{ErrorKind::corrupt, "the size of a compressed checkpoint is damaged"};
  const auto bytes = untouched_bytes(size);
  HYPS_CHECK(compression::decompress(packed.bytes.bytes(), {bytes.get(), size}));
  return Blob(bytes, {bytes.get(), size});
}

}  // namespace hyps::store
