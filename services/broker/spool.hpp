// Spool: the file in which images wait while the hub is away or behind (README.md, "The files").
#pragma once

#include <deque>

#include "common/base/time.hpp"
#include "common/cluster/messaging/input_feed.hpp"

namespace hyps::broker {

using bus::plugin::Ticket;

struct QueuedImage {
  Ticket ticket;
  Blob record;  // An encoded input.
  bool is_sealed = false;
  Milliseconds arrived_at{0};
  std::string model = {};  // It is empty if the publisher has asked for durability.
};

struct SpoolWork {
  Ticket taken = {};  // The images up to this one are no longer needed.
  std::vector<QueuedImage> to_write = {};
  std::string public_key = {};
  bool reads = false;
};

struct SpoolState {
  Ticket last = {};                    // It is empty if the file is.
  std::vector<QueuedImage> read = {};  // They follow those that were read before.
  std::string problem = {};            // Why some images were not written.
  bool has_lost_images = false;
};

class Spool {
 public:
  explicit Spool(int fd);

  [[nodiscard]] Ticket last() const { return header_.last; }
  // Waits for the disk. What it has written then survives a power cut.
  SpoolState run(const SpoolWork& work);

 private:
  struct Header {
    std::int64_t head = sizeof(Header);  // The offset of the first record that may be needed.
    std::int64_t end = sizeof(Header);
    Ticket last;
  };

  void discard_until(Ticket taken);
  Status append(const std::vector<QueuedImage>& images, const std::string& public_key);
  bool read_next(Ticket taken, std::vector<QueuedImage>& images);

  const int fd_;
  Header header_;
  std::int64_t read_at_ = sizeof(Header);
  Ticket last_read_;
  std::deque<std::pair<Ticket, std::int64_t>> read_ends_;  // Of each read, with its last ticket.
};

}  // namespace hyps::broker
