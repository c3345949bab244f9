#include "common/vision/image/block_file.hpp"

#include <fmt/format.h>
#include <jerror.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/temporary_file.hpp"

// Rows of blocks. libjpeg leaves it to whoever manages its memory what this is.
struct jvirt_barray_control {
  off_t begin = 0;  // in the file
  std::size_t row_bytes = 0;
  JDIMENSION rows = 0;
  JBLOCKARRAY held = nullptr;  // in memory: `count` rows from `first` on, up to `most`
  JDIMENSION most = 0;
  JDIMENSION first = 0;
  JDIMENSION count = 0;
  bool is_changed = false;
};

namespace hyps::image {
namespace {

constexpr double kMega = 1e6;

BlockFile& self_of(j_common_ptr info) { return *static_cast<BlockFile*>(info->client_data); }

}  // namespace

Status BlockFile::take_over(jpeg_decompress_struct& info, std::int64_t bytes) {
  auto file = open_temporary_file(bytes);
  if (!file) {
    return Error{
        ErrorKind::io,
        fmt::format("the JPEG image is progressive and needs {:.1f} MB to be decoded, "
                    "which exceeds the available memory, and a temporary file in {} "
                    "failed: {}; free some space there, or set TMPDIR to another folder",
                    static_cast<double>(bytes) / kMega, temporary_folder(), file.error().message)};
  }
  file_ = std::move(*file);
  info.mem->request_virt_barray = request;
  info.mem->access_virt_barray = access;
  return {};
}

// What was never written is a hole in the file, and read as zeros.
jvirt_barray_ptr BlockFile::request(j_common_ptr info, int pool, boolean /*zeroed*/,
                                    JDIMENSION blocks, JDIMENSION rows, JDIMENSION most_rows) {
  BlockFile& self = self_of(info);
  void* memory = info->mem->alloc_small(info, pool, sizeof(jvirt_barray_control));
  auto* array = new (memory) jvirt_barray_control;
  array->begin = self.end_;
  array->row_bytes = blocks * sizeof(JBLOCK);
  array->rows = rows;
  array->held = info->mem->alloc_barray(info, pool, blocks, most_rows);
  array->most = most_rows;
  self.end_ += static_cast<off_t>(array->row_bytes * rows);
  if (::ftruncate(self.file_.number(), self.end_) != 0) {
    self.problem_ = errno;
    ERREXIT(info, JERR_TFILE_WRITE);
  }
  return array;
}

// Holds as many rows as there is room for: those that come next, and libjpeg 2.1 reads one more
// than it asks for.
JBLOCKARRAY BlockFile::access(j_common_ptr info, jvirt_barray_ptr array, JDIMENSION first,
                              JDIMENSION rows, boolean writes) {
  if (rows > array->most || first + rows > array->rows) ERREXIT(info, JERR_BAD_VIRTUAL_ACCESS);
  if (first < array->first || first + rows > array->first + array->count) {
    BlockFile& self = self_of(info);
    if (array->is_changed) self.move(info, *array, true);
    array->first = first;
    array->count = std::min(array->most, array->rows - first);
    array->is_changed = false;
    self.move(info, *array, false);
  }
  array->is_changed = array->is_changed || writes != FALSE;
  return array->held + (first - array->first);
}

// The rows that are held, to the file or from it.
void BlockFile::move(j_common_ptr info, const jvirt_barray_control& array, bool writes) {
  for (JDIMENSION row = 0; row < array.count; ++row) {
    const off_t at = array.begin + static_cast<off_t>((array.first + row) * array.row_bytes);
    errno = 0;
    const ssize_t moved = writes ? ::pwrite(file_.number(), array.held[row], array.row_bytes, at)
                                 : ::pread(file_.number(), array.held[row], array.row_bytes, at);
    if (moved == static_cast<ssize_t>(array.row_bytes)) continue;
    problem_ = errno != 0 ? errno : ENOSPC;
    ERREXIT(info, writes ? JERR_TFILE_WRITE : JERR_TFILE_READ);
  }
}

}  // namespace hyps::image
