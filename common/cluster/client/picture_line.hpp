// PictureLine: pictures on their way to the hub, one after another, in chunks that the bus asks
// for. Thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>

#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::client {

class PictureLine {
 public:
  // With the rest of its message a picture is one frame.
  static constexpr std::size_t kMostBytes = protocol::kMaxFrameBytes - 4096;

  // `first_stream` should differ from line to line.
  explicit PictureLine(std::uint64_t first_stream) : next_stream_(first_stream) {}

  void add(const JobId& job, Blob frame);  // nothing, if its job waits here already
  [[nodiscard]] bool contains(const JobId& job);
  void remove(const JobId& job);  // Unless it is partly sent.
  // The next chunk, with at most so many bytes of data; empty: there is nothing to send yet.
  Blob next(std::size_t bytes);

 private:
  std::mutex mutex_;
  struct Entry {
    JobId job;
    Blob frame;
  };
  std::deque<Entry> waiting_;
  std::optional<bus::StreamWriter> first_;  // the first of them, once it has begun
  std::uint64_t next_stream_;
};

}  // namespace hyps::client
