#include "services/broker/spool.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <system_error>
#include <tuple>

#include "common/base/digest.hpp"
#include "common/base/encoding.hpp"
#include "common/cluster/security/envelope.hpp"

namespace hyps::broker {
namespace {

constexpr std::int64_t kBytesPerRead = 2 << 20;
constexpr std::int64_t kMaxRecordBytes = 1 << 29;  // MQTT's packets are smaller.
constexpr std::int64_t kDiskReserveBytes = 256 << 20;

// It precedes each record.
struct RecordHeader {
  Ticket ticket;
  std::int64_t bytes = 0;
  std::int64_t is_sealed = 0;
  Digest digest;
};

bool read_exactly(int fd, void* data, std::size_t size, std::int64_t offset) {
  return ::pread(fd, data, size, offset) == static_cast<ssize_t>(size);
}

bool write_exactly(int fd, const void* data, std::size_t size, std::int64_t offset) {
  errno = ENOSPC;  // A short write sets none.
  return ::pwrite(fd, data, size, offset) == static_cast<ssize_t>(size);
}

Error last_error() { return {ErrorKind::io, std::generic_category().message(errno)}; }

// The file takes only as much space as it leaves, so that the hub can copy the images.
std::int64_t room_beyond(int fd, std::int64_t size) {
  struct statvfs disk {};
  ::fstatvfs(fd, &disk);
  return (static_cast<std::int64_t>(disk.f_bavail * disk.f_frsize) - kDiskReserveBytes - size) / 2;
}

}  // namespace

Spool::Spool(int fd) : fd_(fd) {
  const bool is_sound = read_exactly(fd_, &header_, sizeof header_, 0) &&
                        header_.head >= read_at_ && header_.head < header_.end &&
                        header_.last.stream > 0 && header_.last.stream < INT64_MAX / 2;
  if (!is_sound) header_ = {};
  read_at_ = header_.head;
}

SpoolState Spool::run(const SpoolWork& work) {
  SpoolState state;
  discard_until(work.taken);
  if (const Status written = append(work.to_write, work.public_key); !written)
    state.problem = written.error().message;
  if (work.reads) state.has_lost_images = !read_next(work.taken, state.read);
  state.last = header_.last;
  return state;
}

// A power cut may undo this, because the hub recognises the images that it gets again.
void Spool::discard_until(Ticket taken) {
  if (header_.last != Ticket() && header_.last <= taken) {
    header_ = {};
    read_at_ = header_.head;
    last_read_ = {};
    read_ends_.clear();
    std::ignore = ::ftruncate(fd_, 0);
  }
  const std::int64_t before = header_.head;
  for (; !read_ends_.empty() && read_ends_.front().first <= taken; read_ends_.pop_front())
    header_.head = read_ends_.front().second;
  if (header_.head == before || !write_exactly(fd_, &header_, sizeof header_, 0) ||
      ::fdatasync(fd_) != 0)
    return;
  // The hub needs that space for the images that follow.
  ::fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, sizeof header_,
              header_.head - std::int64_t{sizeof header_});
}

// The records are synced before the header names them, so a power cut leaves no torn one.
Status Spool::append(const std::vector<QueuedImage>& images, const std::string& public_key) {
  if (images.empty()) return {};
  Header next = header_;
  const std::int64_t limit = next.end + room_beyond(fd_, next.end - next.head);
  for (const QueuedImage& image : images) {
    Blob record = image.record;
    if (!public_key.empty()) {
      HYPS_TRY(std::string sealed, seal::make_envelope(from_hex(public_key), record.text()));
      record = Blob::of(std::move(sealed));
    }
    const RecordHeader header{image.ticket, std::ssize(record.bytes()), public_key.empty() ? 0 : 1,
                              digest_of(record.bytes())};
    const std::int64_t start = next.end + std::int64_t{sizeof header};
    if (start + header.bytes > limit) return Error{ErrorKind::overloaded, "the disk is too full"};
    if (!write_exactly(fd_, &header, sizeof header, next.end) ||
        !write_exactly(fd_, record.data(), record.size(), start))
      return last_error();
    next.end = start + header.bytes;
    next.last = image.ticket;
  }
  if (::fdatasync(fd_) != 0 || !write_exactly(fd_, &next, sizeof next, 0) || ::fdatasync(fd_) != 0)
    return last_error();
  header_ = next;
  return {};
}

// Returns false if it has met damage. A damaged header costs all the records that follow it.
bool Spool::read_next(Ticket taken, std::vector<QueuedImage>& images) {
  bool is_whole = true;
  for (const std::int64_t until = read_at_ + kBytesPerRead;
       read_at_ < std::min(until, header_.end);) {
    RecordHeader header;
    const std::int64_t start = read_at_ + std::int64_t{sizeof header};
    if (!read_exactly(fd_, &header, sizeof header, read_at_) || header.bytes < 0 ||
        header.bytes > std::min(header_.end - start, kMaxRecordBytes) ||
        header.ticket <= last_read_ || header.ticket > header_.last) {
      header_.end = read_at_;
      is_whole = false;
      break;
    }
    read_at_ = start + header.bytes;
    if (header.ticket <= taken) continue;
    std::string record(static_cast<std::size_t>(header.bytes), '\0');
    if (!read_exactly(fd_, record.data(), record.size(), start) ||
        digest_of(std::string_view(record)) != header.digest) {
      is_whole = false;
      continue;
    }
    images.push_back({header.ticket, Blob::of(std::move(record)), header.is_sealed != 0});
    last_read_ = header.ticket;
  }
  read_ends_.emplace_back(last_read_, read_at_);
  // The queue must not wait for an image that is lost.
  if (read_at_ >= header_.end) header_.last = std::min(header_.last, std::max(last_read_, taken));
  return is_whole;
}

}  // namespace hyps::broker
