// FileStore: which files of models and bundles are stored, and how far their uploads have come.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/digest.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

struct FileRecord {
  std::uint64_t bytes = 0;
  bool verified = false;  // all parts are there and give the digest
};

// While it is uploaded its digest grows with the parts, in order; when all are there and it is
// right the file is verified, and only then can anything refer to it.
struct File {
  FileRecord record;
  std::set<std::uint64_t> parts;  // offsets on disk; emptied when verified
  std::uint64_t hashed = 0;       // so many bytes from the beginning are in the digest
  bool reading = false;           // a part on disk is being read for the digest
  Digester digester;
  Milliseconds used{0};
};

class FileStore : public Table<Digest, File> {
 public:
  [[nodiscard]] bool is_verified(const Digest& file) const {
    return contains(file) && at(file).record.verified;
  }
  [[nodiscard]] bool is_whole(const protocol::FileRef& file) const {
    return file.bytes == 0 ||
           (is_verified(file.digest) && at(file.digest).record.bytes == file.bytes);
  }
  [[nodiscard]] const protocol::FileRef* first_missing(
      const std::vector<protocol::FileRef>& files) const {
    const auto missing =
        std::ranges::find_if_not(files, [&](const auto& file) { return is_whole(file); });
    return missing == files.end() ? nullptr : &*missing;
  }
  // The file that follows in the order of digests, or the first. REQUIRES: !empty().
  [[nodiscard]] Digest after(const Digest& file) const {
    const auto next = rows_.upper_bound(file);
    return (next == end() ? begin() : next)->first;
  }
  [[nodiscard]] Milliseconds last_upload() const { return last_upload_; }

  void add(const Digest& file, const FileRecord& record, std::set<std::uint64_t> parts,
           Milliseconds now) {
    rows_[file] = {.record = record, .parts = std::move(parts), .digester = {}, .used = now};
  }
  void remove(const Digest& file) { rows_.erase(file); }
  void note_download(const Digest& file, Milliseconds now) { rows_.at(file).used = now; }
  void note_upload(const Digest& file, Milliseconds now) {
    rows_.at(file).used = last_upload_ = now;
  }
  void add_part(const Digest& file, std::uint64_t offset) { rows_.at(file).parts.insert(offset); }
  void drop_part(const Digest& file, std::uint64_t offset) { rows_.at(file).parts.erase(offset); }
  void set_reading(const Digest& file, bool is_reading) { rows_.at(file).reading = is_reading; }
  // Hashes the next part. After the last one, the file is verified if its digest is right.
  void hash_part(const Digest& digest, const Blob& part) {
    File& file = rows_.at(digest);
    file.digester.add(part.bytes());
    file.hashed += part.size();
    file.record.verified = file.hashed >= file.record.bytes && file.digester.result() == digest;
    if (file.record.verified) file.parts.clear();
  }

 private:
  Milliseconds last_upload_{0};
};

}  // namespace hyps::hub
