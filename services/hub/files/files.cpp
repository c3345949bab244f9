#include "services/hub/files/files.hpp"

#include <algorithm>

#include "services/hub/files/rot.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

using protocol::kPartBytes;

void refuse(State& s, const Peer& peer, const Digest& file, std::uint64_t offset,
            const Error& error) {
  s.io.send(peer, protocol::Refused{0, file, offset, to_string(error.kind), error.message});
}

std::uint64_t part_size(std::uint64_t file_bytes, std::uint64_t offset) {
  return std::min<std::uint64_t>(kPartBytes, file_bytes - offset);
}

Status check_part(const State& s, const protocol::PartPut& put) {
  if (put.bytes > static_cast<std::uint64_t>(s.config.max_file_bytes)) {
    return Error{ErrorKind::overloaded, "the file is larger than max_file_bytes allows"};
  }
  if (put.offset % kPartBytes != 0 || put.offset >= put.bytes ||
      put.data.size() != part_size(put.bytes, put.offset)) {
    return Error{ErrorKind::invalid, "the part's offset or size does not match the file"};
  }
  if (!s.disk.has_room(std::ssize(put.data.bytes()))) {
    return Error{ErrorKind::overloaded,
                 "disk full: the hub has reached its disk reserve; free some space"};
  }
  return {};
}

void hash_stored_parts(State& s, const Digest& digest);

// The next part in order is known: it enters the digest. False: the file was wrong and is gone.
bool hash_part(State& s, const Digest& digest, const Blob& part) {
  s.files.hash_part(digest, part);
  const File& file = s.files.at(digest);
  if (file.hashed < file.record.bytes) return true;
  if (!file.record.verified) {
    s.io.log(Log::Level::error, "file.damaged", {{"file", digest.hex()}});
    delete_file(s, digest);
    return false;
  }
  // Should this be lost, the file is verified again after a restart.
  s.io.put(file_key(digest), encode_file(file.record));
  s.io.log(Log::Level::info, "file.stored", {{"file", digest.hex()}});
  on_file_whole(s, digest);
  return true;
}

void on_part_read(State& s, const Digest& digest, std::uint64_t offset, const Result<Blob>& part) {
  const File* file = s.files.find(digest);
  if (file == nullptr || !file->reading || file->hashed != offset) return;
  s.files.set_reading(digest, false);
  if (!part.ok() || part->size() != part_size(file->record.bytes, offset)) {
    return s.files.drop_part(digest, offset);  // the peer sends it again
  }
  if (hash_part(s, digest, *part)) hash_stored_parts(s, digest);
}

void hash_stored_parts(State& s, const Digest& digest) {
  const File& file = s.files.at(digest);
  if (file.record.verified || file.reading || !file.parts.contains(file.hashed)) return;
  s.files.set_reading(digest, true);
  const std::uint64_t offset = file.hashed;
  s.io.read(file_part_key(digest, offset), [&s, digest, offset](const Result<Blob>& part) {
    on_part_read(s, digest, offset, part);
  });
}

void on_part_written(State& s, const Peer& peer, const protocol::PartPut& put,
                     const Persisted& write) {
  const Status& status = write.status;
  if (!s.files.contains(put.file)) {
    return refuse(s, peer, put.file, put.offset, {ErrorKind::not_found, "the upload was dropped"});
  }
  const File& file = s.files.at(put.file);
  if (!status.ok()) {
    // Its record may not be there either: it begins anew.
    if (!file.record.verified && file.parts.empty()) s.files.remove(put.file);
    if (status.error().kind == ErrorKind::overloaded) return;  // The peer sends the part again.
    return refuse(s, peer, put.file, put.offset, status.error());
  }
  if (!file.record.verified) {
    s.files.add_part(put.file, put.offset);
    if (put.offset == file.hashed && !file.reading) {
      if (!hash_part(s, put.file, put.data)) {
        return refuse(s, peer, put.file, put.offset,
                      {ErrorKind::corrupt,
                       "the uploaded parts do not match the file's digest; send it again"});
      }
    }
    hash_stored_parts(s, put.file);
  }
  const protocol::PartStored stored{put.file, put.offset};
  if (!write.is_buffered) return s.io.send(peer, stored);
  // Backpressure: the upload must not outrun the disk.
  s.io.sync([&s, peer, stored](const Status&) { s.io.send(peer, stored); });
}

}  // namespace

void on_part_put(State& s, const Peer& peer, const protocol::PartPut& put) {
  if (put.bytes == 0 && put.data.empty()) {  // nothing to store
    return s.io.send(peer, protocol::PartStored{put.file, put.offset});
  }
  if (const Status status = check_part(s, put); !status.ok()) {
    return refuse(s, peer, put.file, put.offset, status.error());
  }
  const bool fresh = !s.files.contains(put.file);
  if (fresh) s.files.add(put.file, {put.bytes}, {}, s.now.steady);
  s.files.note_upload(put.file, s.now.steady);
  const File& file = s.files.at(put.file);
  if (file.record.bytes != put.bytes) {
    return refuse(s, peer, put.file, put.offset,
                  {ErrorKind::invalid, "another upload of this file states another size"});
  }
  // What is on disk and in the digest needs no second write. A part that is on disk only is left
  // unanswered: the peer asks again, and by then its bytes are checked.
  if (file.record.verified || put.offset < file.hashed) {
    return s.io.send(peer, protocol::PartStored{put.file, put.offset});
  }
  if (file.parts.contains(put.offset)) return hash_stored_parts(s, put.file);
  store::Batch batch;
  batch.puts.emplace_back(file_part_key(put.file, put.offset), put.data);
  if (fresh) batch.puts.emplace_back(file_key(put.file), encode_file(file.record));
  s.io.write(std::move(batch),
             [&s, peer, put](const Persisted& write) { on_part_written(s, peer, put, write); });
}

void on_part_get(State& s, const Peer& peer, const protocol::PartGet& get) {
  if (get.file == digest_of(std::string_view{})) {
    return s.io.send(peer, protocol::Part{get.file, get.offset, {}});
  }
  const Worker* worker = s.workers.find(WorkerId(peer.id));
  const bool allowed =
      peer.role != bus::Role::worker || (worker != nullptr && may_read(*worker, get.file));
  if (!allowed || !s.files.is_verified(get.file) ||
      get.offset >= s.files.at(get.file).record.bytes || get.offset % kPartBytes != 0) {
    if (allowed) note_lack(s, peer, get.file);
    return refuse(s, peer, get.file, get.offset,
                  {ErrorKind::not_found,
                   "the requested file part is missing or not available to this client"});
  }
  s.files.note_download(get.file, s.now.steady);
  s.io.emit(SendPart{peer, get.file, get.offset});
}

void delete_file(State& s, const Digest& digest) {
  store::Batch batch;
  batch.deletes = {file_key(digest)};
  batch.delete_prefixes = {file_parts_of(digest)};
  s.files.remove(digest);
  // Should this fail, a file without owner is left, which expires after the next start.
  s.io.persist(std::move(batch));
}

void collect_files(State& s, const std::vector<protocol::FileRef>& candidates) {
  for (const auto& file : candidates) {
    s.workers.forget_missing(file.digest);
    if (s.files.contains(file.digest) && owner_of(s, file.digest).empty()) {
      delete_file(s, file.digest);
    }
  }
}

// While something is uploaded, what was uploaded before it waits for it: nothing refers to a
// model's or a plan's files before all of them are there.
void expire_files(State& s) {
  const Milliseconds grace(s.config.file_grace_ms);
  if (s.now.steady - s.files.last_upload() <= grace) return;
  std::vector<Digest> expired;
  for (const auto& [digest, file] : s.files) {
    const bool old = s.now.steady - file.used > grace;
    if (old && owner_of(s, digest).empty()) expired.push_back(digest);
  }
  for (const Digest& digest : expired) delete_file(s, digest);
}

void restore_files(State& s, const Restored& restored) {
  for (const auto& [digest, found] : restored.files) {
    if (found.record.bytes == 0) {  // parts whose record is lost
      delete_file(s, digest);
      continue;
    }
    s.files.add(digest, found.record, found.parts, s.now.steady);
    hash_stored_parts(s, digest);
  }
}

}  // namespace hyps::hub
