#include "common/vision/image/kept_images.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "common/base/temporary_file.hpp"

namespace hyps::image {

// A whole image, in memory or in a temporary file.
class KeptImages::Entry {
 public:
  Entry(Blob source, int stated_bits, int divisor)
      : source_(std::move(source)), stated_bits_(stated_bits), divisor_(divisor) {}

  [[nodiscard]] bool is(const Blob& source, int stated_bits, int divisor) const {
    return stated_bits == stated_bits_ && divisor == divisor_ && source.size() == source_.size() &&
           (source.data() == source_.data() || source == source_);
  }
  [[nodiscard]] std::int64_t memory_bytes() const { return std::ssize(memory_); }

  // The pixels may take `room` of the `spare_bytes`. Returns false if they cannot be stored.
  Result<bool> decode(std::int64_t room, std::int64_t spare_bytes) {
    HYPS_TRY(const auto decoder, open(source_, stated_bits_));
    decoder->reduce_by(divisor_);
    stride_ = 3 * decoder->size.width;
    const std::int64_t bytes = stride_ * decoder->size.height;
    if (bytes <= room) {
      memory_.reserve(static_cast<std::size_t>(bytes));
      const auto append = [&](const std::uint8_t* row) {
        memory_.insert(memory_.end(), row, row + stride_);
      };
      HYPS_CHECK(decoder->read(append, spare_bytes - bytes));
      return true;
    }
    auto file = open_temporary_file(bytes);
    if (!file) return false;
    file_ = std::move(*file);
    bool is_written = true;
    const auto write = [&](const std::uint8_t* row) {
      is_written =
          is_written && ::write(file_.number(), row, static_cast<std::size_t>(stride_)) == stride_;
    };
    HYPS_CHECK(decoder->read(write, spare_bytes));
    return is_written;
  }

  [[nodiscard]] Status read(const Rect& region, const TakeRow& take) const {
    std::vector<std::uint8_t> row(3 * static_cast<std::size_t>(region.width));
    for (int y = region.y; y < region.y + region.height; ++y) {
      const std::int64_t at = y * stride_ + 3 * std::int64_t{region.x};
      if (file_.number() < 0) {
        std::memcpy(row.data(), memory_.data() + at, row.size());
      } else if (::pread(file_.number(), row.data(), row.size(), at) != std::ssize(row)) {
        return Error{ErrorKind::io, "the image's temporary file in " + temporary_folder() +
                                        " cannot be read; check that disk"};
      }
      take(row.data());
    }
    return {};
  }

  bool was_read = false;

 private:
  Blob source_;
  int stated_bits_;
  int divisor_;
  std::int64_t stride_ = 0;
  std::vector<std::uint8_t> memory_;
  Descriptor file_;
};

KeptImages::KeptImages() = default;
KeptImages::~KeptImages() = default;

Result<bool> KeptImages::read(const Blob& file, int stated_bits, int divisor, const Rect& region,
                              const TakeRow& take, std::int64_t spare_bytes) {
  constexpr std::size_t kMostImages = 4;  // The tasks of a few jobs alternate.
  constexpr std::int64_t kMostKeptInMemory = 40'000'000;
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(
      entries_, [&](const Entry& entry) { return entry.is(file, stated_bits, divisor); });
  if (found != entries_.end()) {
    entries_.splice(entries_.begin(), entries_, found);
  } else {
    if (entries_.size() == kMostImages) entries_.pop_back();
    std::int64_t held = 0;
    for (const Entry& entry : entries_) held += entry.memory_bytes();
    std::list<Entry> added;
    HYPS_TRY(const bool is_stored, added.emplace_front(file, stated_bits, divisor)
                                       .decode(std::min(spare_bytes, kMostKeptInMemory) - held,
                                               std::max<std::int64_t>(spare_bytes - held, 0)));
    if (!is_stored) return false;
    entries_.splice(entries_.begin(), added);
    ++decoded_;
  }
  entries_.front().was_read = true;
  HYPS_CHECK(entries_.front().read(region, take));
  return true;
}

void KeptImages::drop_unused() {
  const std::lock_guard lock(mutex_);
  entries_.remove_if([](const Entry& entry) { return !entry.was_read; });
  for (Entry& entry : entries_) entry.was_read = false;
}

int KeptImages::decoded() const {
  const std::lock_guard lock(mutex_);
  return decoded_;
}

}  // namespace hyps::image
