// The coefficients of a JPEG in several scans, which libjpeg needs until the last one, in a
// temporary file instead of in memory. It is gone with this.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
// clang-format off: jpeglib.h needs size_t and FILE from the lines above
#include <jpeglib.h>
// clang-format on

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"

namespace hyps::image {

class BlockFile {
 public:
  BlockFile() = default;
  BlockFile(const BlockFile&) = delete;
  BlockFile& operator=(const BlockFile&) = delete;

  // Whatever coefficients `info` asks for from now on are in the file; they need so many bytes.
  // Errors: io. REQUIRES: info.client_data is this; jpeg_start_decompress comes later.
  Status take_over(jpeg_decompress_struct& info, std::int64_t bytes);
  // Why libjpeg gave up, if it was for the file: an errno; else 0.
  [[nodiscard]] int problem() const { return problem_; }

 private:
  static jvirt_barray_ptr request(j_common_ptr info, int pool, boolean zeroed, JDIMENSION blocks,
                                  JDIMENSION rows, JDIMENSION most_rows);
  static JBLOCKARRAY access(j_common_ptr info, jvirt_barray_ptr array, JDIMENSION first,
                            JDIMENSION rows, boolean writes);
  void move(j_common_ptr info, const jvirt_barray_control& array, bool writes);

  Descriptor file_;
  off_t end_ = 0;
  int problem_ = 0;
};

}  // namespace hyps::image
