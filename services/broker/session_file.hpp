// The file in which the subscribers' sessions outlive the broker (README.md, "The file").
#pragma once

#include "common/cluster/messaging/broker_plugin.hpp"

namespace hyps::broker {

class SessionFile {
 public:
  // Reads the latest intact version. A missing or damaged file has no sessions.
  explicit SessionFile(int fd);

  [[nodiscard]] const std::vector<bus::plugin::Session>& sessions() const { return sessions_; }
  // Waits for the disk. After a failure, the previous version remains.
  bool write(std::vector<bus::plugin::Session> sessions);

 private:
  int fd_;
  std::int64_t version_ = 0;
  std::vector<bus::plugin::Session> sessions_;
};

}  // namespace hyps::broker
