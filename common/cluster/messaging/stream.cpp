#include "common/cluster/messaging/stream.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/compression/compress.hpp"

namespace hyps::bus {

StreamWriter::StreamWriter(std::uint64_t stream, protocol::TaskKey task, Epoch epoch,
                           std::string tensor, Blob data)
    : StreamWriter(stream, std::move(task), epoch, std::move(tensor), data.size()) {
  add({std::move(data)});
}

StreamWriter::StreamWriter(std::uint64_t stream, protocol::TaskKey task, Epoch epoch,
                           std::string tensor, std::size_t total)
    : chunk_{stream, std::move(task), epoch, std::move(tensor), 0, total, {}} {}

void StreamWriter::add(compression::Piece piece) {
  if (!piece.data.empty()) pieces_.push_back(std::move(piece));
}

std::optional<protocol::Chunk> StreamWriter::next(std::size_t bytes) {
  if (done_) return std::nullopt;
  protocol::Chunk chunk = chunk_;
  if (!pieces_.empty()) {
    compression::Piece& piece = pieces_.front();
    if (piece.raw_bytes != 0 && piece.data.size() > bytes) {
      auto raw = compression::expand({&piece, 1});
      if (!raw) return std::nullopt;  // The receiver notices that the stream is incomplete.
      piece = {std::move(*raw)};
    }
    const std::size_t size = std::min(piece.data.size(), std::max<std::size_t>(bytes, 1));
    chunk.data = piece.data.slice(0, size);
    chunk.raw_bytes = piece.raw_bytes;
    piece.data = piece.data.slice(size, piece.data.size() - size);
    if (piece.data.empty()) pieces_.pop_front();
  }
  chunk_.offset += chunk.size();
  done_ = chunk_.offset == chunk_.total;
  return chunk;
}

protocol::Chunk compressed(protocol::Chunk chunk) {
  if (chunk.raw_bytes != 0) return chunk;
  Blob data = compression::compress(chunk.data.bytes());
  if (data.size() >= chunk.data.size()) return chunk;
  chunk.raw_bytes = chunk.data.size();
  chunk.data = std::move(data);
  return chunk;
}

void Assembly::append(std::span<const std::byte> bytes) {
  if (!bytes.empty()) std::memcpy(room(bytes.size()).data(), bytes.data(), bytes.size());
  filled_up(bytes.size());
}

std::span<std::byte> Assembly::room(std::size_t size) {
  return {bytes_.get() + filled_.load(std::memory_order_relaxed), size};
}

void Assembly::filled_up(std::size_t size) {
  filled_.store(filled_.load(std::memory_order_relaxed) + size, std::memory_order_release);
}

Blob Assembly::part(std::shared_ptr<const Assembly> whole, std::size_t offset, std::size_t size) {
  const std::span<const std::byte> bytes(whole->bytes_.get() + offset, size);
  return {std::move(whole), bytes};
}

// The copy lets go of the packet, and the least size bounds the number of pieces.
void Assembly::keep(const compression::Piece& piece) {
  constexpr std::size_t kMinBytes = 4096;
  if (piece.raw_bytes < kMinBytes || piece.data.size() >= piece.raw_bytes) return;
  compression::Piece copy{Blob::copy_of(piece.data.bytes()), piece.raw_bytes};
  const std::scoped_lock lock(mutex_);
  kept_.emplace(filled(), std::move(copy));
}

compression::Piece Assembly::piece_at(std::shared_ptr<const Assembly> whole, std::size_t offset) {
  std::size_t end = whole->filled();
  if (offset >= end) return {};
  if (const std::scoped_lock lock(whole->mutex_); !whole->kept_.empty()) {
    const auto next = whole->kept_.lower_bound(offset);
    if (next != whole->kept_.end() && next->first == offset) return next->second;
    if (next != whole->kept_.end()) end = std::min(end, next->first);
  }
  return {part(std::move(whole), offset, end - offset)};
}

compression::Pieces Assembly::pieces(const std::shared_ptr<const Assembly>& whole) {
  compression::Pieces all;
  if (const std::scoped_lock lock(whole->mutex_); whole->kept_.empty()) return all;
  for (std::size_t offset = 0; offset < whole->size(); offset += all.back().size()) {
    compression::Piece& piece = all.emplace_back(piece_at(whole, offset));
    // A slice would keep the whole assembly in memory.
    if (piece.raw_bytes == 0) piece.data = Blob::copy_of(piece.data.bytes());
  }
  return all;
}

namespace {

Error about(const protocol::Chunk& chunk, ErrorKind kind, const std::string& what) {
  return {kind, "stream of " + chunk.task.job.text + " " + chunk.task.partition.text + " tensor " +
                    chunk.tensor + ": " + what};
}

}  // namespace

bool StreamReader::Stream::is_of(const protocol::Chunk& chunk) const {
  return total == chunk.total && arrival.epoch == chunk.epoch && arrival.tensor == chunk.tensor &&
         arrival.task == chunk.task;
}

Status StreamReader::Stream::append(const protocol::Chunk& chunk, bool keeps_pieces) {
  const std::size_t known = data->filled() - chunk.offset;
  if (known >= chunk.size()) return {};
  std::span<const std::byte> news;
  if (chunk.raw_bytes == 0) {
    news = chunk.data.bytes().subspan(known);
    data->append(news);
  } else {
    if (known > 0) return about(chunk, ErrorKind::corrupt, "compressed chunks overlap");
    const auto room = data->room(chunk.raw_bytes);
    const Status whole = compression::decompress(chunk.data.bytes(), room);
    if (!whole.ok()) return about(chunk, ErrorKind::corrupt, whole.error().message);
    if (keeps_pieces) data->keep({chunk.data, chunk.raw_bytes});
    data->filled_up(chunk.raw_bytes);
    news = room;
  }
  arrival.wire_bytes += chunk.data.size();
  if (digester) digester->add(news);  // while it is in the processor's cache
  return {};
}

void StreamReader::forget(Streams::iterator stream) {
  bytes_ -= stream->second.total;
  if (stream->second.data != nullptr) stream->second.data->abandon();  // it is not whole
  ended_.push_back(stream->first);
  if (ended_.size() > kMaxEnded) ended_.pop_front();
  streams_.erase(stream);
}

void StreamReader::count_passed(const std::string& sender, std::uint64_t bytes) {
  for (auto stream = streams_.lower_bound({sender, 0});
       stream != streams_.end() && stream->first.first == sender; ++stream) {
    stream->second.arrival.passed_bytes += bytes;
  }
}

Status StreamReader::open(const Key& key, const protocol::Chunk& chunk, Milliseconds now) {
  if (chunk.total > max_stream_bytes_) {
    return about(chunk, ErrorKind::overloaded,
                 std::to_string(chunk.total) + " bytes announced, at most " +
                     std::to_string(max_stream_bytes_) + " are allowed");
  }
  if (chunk.total > max_bytes_ - bytes_ || streams_.size() >= kMaxStreams) {
    return about(chunk, ErrorKind::overloaded,
                 std::to_string(streams_.size()) + " unfinished streams hold " +
                     std::to_string(bytes_) + " bytes; the receive limit is reached");
  }
  Stream stream;
  stream.arrival = {chunk.task, chunk.epoch, chunk.tensor, {}, {}, chunk.stream, 0};
  if (digests_ == Digests::compute) stream.digester.emplace();
  stream.began = now;
  stream.total = chunk.total;
  stream.data = std::make_shared<Assembly>(chunk.total);
  streams_.emplace(key, std::move(stream));
  bytes_ += chunk.total;
  return {};
}

Result<std::optional<Arrival>> StreamReader::accept(const std::string& sender,
                                                    const protocol::Chunk& chunk,
                                                    Milliseconds now) {
  const Key key{sender, chunk.stream};
  if (chunk.offset > chunk.total || chunk.size() > chunk.total - chunk.offset) {
    if (const auto bad = streams_.find(key); bad != streams_.end()) forget(bad);
    return about(chunk, ErrorKind::corrupt, "a chunk reaches beyond the announced end");
  }
  count_passed(sender, chunk.data.size());
  auto found = streams_.find(key);
  // A number used again for something else: the sender began anew.
  if (found != streams_.end() && chunk.offset == 0 && !found->second.is_of(chunk)) {
    forget(found);
    found = streams_.end();
  }
  if (found == streams_.end()) {
    // Late duplicates of a stream that ended are no news.
    if (chunk.offset > 0 && std::find(ended_.begin(), ended_.end(), key) != ended_.end()) {
      return std::optional<Arrival>();
    }
    if (chunk.offset > 0) return about(chunk, ErrorKind::corrupt, "the first chunk is missing");
    HYPS_CHECK(open(key, chunk, now));
    found = streams_.find(key);
  }
  return append(found, chunk, now);
}

Result<std::optional<Arrival>> StreamReader::append(Streams::iterator found,
                                                    const protocol::Chunk& chunk,
                                                    Milliseconds now) {
  Stream& stream = found->second;
  const std::size_t filled = stream.data->filled();
  if (chunk.offset > filled || !stream.is_of(chunk)) {
    forget(found);
    return about(chunk, ErrorKind::corrupt, "a chunk is missing; it has to be sent again");
  }
  stream.last = now;
  if (const Status status = stream.append(chunk, keeps_pieces_); !status.ok()) {
    forget(found);
    return status.error();
  }
  if (stream.data->filled() < stream.total) return std::optional<Arrival>();
  Arrival arrival = std::move(stream.arrival);
  arrival.pieces = Assembly::pieces(stream.data);
  arrival.data = Assembly::part(std::move(stream.data), 0, stream.total);
  if (stream.digester) arrival.digest = stream.digester->result();
  arrival.took = now - stream.began;
  forget(found);
  return std::optional<Arrival>(std::move(arrival));
}

std::vector<Arrival> StreamReader::expire(Milliseconds now, Milliseconds age) {
  std::vector<Arrival> expired;
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    const auto here = stream++;
    if (now - here->second.last < age) continue;
    expired.push_back(std::move(here->second.arrival));
    forget(here);
  }
  return expired;
}

std::shared_ptr<const Assembly> StreamReader::find(const std::string& sender,
                                                   std::uint64_t stream) const {
  const auto found = streams_.find({sender, stream});
  return found == streams_.end() ? nullptr : found->second.data;
}

void StreamReader::drop(const std::string& sender, std::uint64_t stream) {
  if (const auto found = streams_.find({sender, stream}); found != streams_.end()) forget(found);
}

void StreamReader::drop_sender(const std::string& sender) {
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    const auto here = stream++;
    if (here->first.first == sender) forget(here);
  }
  std::erase_if(ended_, [&](const Key& key) { return key.first == sender; });
}

}  // namespace hyps::bus
