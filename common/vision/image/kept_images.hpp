// The pixels of recent images whose format cannot be decoded in part, so that their regions do not
// each decode the whole file.
#pragma once

#include <list>
#include <mutex>

#include "common/vision/image/decoders.hpp"

namespace hyps::image {

// Thread-safe.
class KeptImages {
 public:
  KeptImages();
  ~KeptImages();
  KeptImages(const KeptImages&) = delete;
  KeptImages& operator=(const KeptImages&) = delete;

  // Gives the rows of `region`, which is in pixels of the stored image reduced by `divisor`.
  // Returns false, without a row, if the pixels fit neither in `spare_bytes` nor in a temporary
  // file.
  Result<bool> read(const Blob& file, int stated_bits, int divisor, const Rect& region,
                    const TakeRow& take, std::int64_t spare_bytes);

  // Drops the images that were not read since the previous call.
  void drop_unused();

  // The number of images that it has decoded so far.
  [[nodiscard]] int decoded() const;

 private:
  class Entry;

  mutable std::mutex mutex_;
  std::list<Entry> entries_;  // The most recently read comes first.
  int decoded_ = 0;
};

}  // namespace hyps::image
