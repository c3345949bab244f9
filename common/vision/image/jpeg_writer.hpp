// Encodes a JPEG row by row, up to a given size.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/vision/image/turn.hpp"

namespace hyps::image {

class JpegWriter {
 public:
  // `orientation` is EXIF's, from 1 to 8.
  JpegWriter(const Size& size, int orientation, int quality, std::size_t max_bytes);
  ~JpegWriter();
  JpegWriter(const JpegWriter&) = delete;
  JpegWriter& operator=(const JpegWriter&) = delete;

  // Returns false once the file has become too large.
  bool add(const std::uint8_t* rgb);
  // Returns nothing if the file is too large, or if rows are missing.
  std::optional<std::string> finish();

 private:
  struct Rep;
  std::unique_ptr<Rep> rep_;
};

}  // namespace hyps::image
