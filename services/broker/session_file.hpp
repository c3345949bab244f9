// The file in which the sessions and the spool's rules outlive the broker (README.md, "The files").
#pragma once

#include "common/cluster/messaging/input_feed.hpp"

namespace hyps::broker {

struct Saved {
  std::vector<bus::plugin::Session> sessions = {};
  bus::plugin::SpoolRules rules = {};
  bool operator==(const Saved&) const = default;
};

class SessionFile {
 public:
  // Reads the latest intact version. A missing or damaged file has no sessions.
  explicit SessionFile(int fd);

  [[nodiscard]] const Saved& saved() const { return saved_; }
  // Waits for the disk. After a failure, the previous version remains.
  bool write(Saved saved);

 private:
  int fd_;
  std::int64_t version_ = 0;
  Saved saved_;
};

}  // namespace hyps::broker
