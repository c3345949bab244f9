// This node's etcd member, as a child process. It dies with the thread that started it.
#pragma once

#include <atomic>
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/child_process.hpp"
#include "services/control/membership.hpp"

namespace hyps::control {

// Errors: not_found, with the command that installs it.
Result<std::string> find_etcd();

class EtcdProcess {
 public:
  EtcdProcess(std::filesystem::path folder, const Membership& membership,
              const http::Identity& identity, Milliseconds election_timeout);
  ~EtcdProcess() { stop(); }
  EtcdProcess(const EtcdProcess&) = delete;
  EtcdProcess& operator=(const EtcdProcess&) = delete;

  // Starts etcd unless it runs, at most once a second. Returns an error once after each exit.
  Status keep_running();
  // Restarts etcd as the only member of its cluster, with the data that it has.
  void drop_other_members();
  // Thread-safe. The kernel adds the bytes of a process that has exited to those of its parent.
  [[nodiscard]] std::int64_t written_bytes() const;
  static bool has_data(const std::filesystem::path& folder);
  void stop();

 private:
  Status start();
  void count_database_growth();

  const std::filesystem::path folder_;
  std::vector<std::string> arguments_;
  ChildProcess child_;
  std::atomic<pid_t> pid_ = 0;  // For other threads.
  Milliseconds next_start_{0};
  std::int64_t database_bytes_ = 0;
  std::atomic<std::int64_t> growth_overhead_bytes_ = 0;
};

// The address on which a node listens.
inline std::string listening_address(const Peer& peer) {
  return peer.host == "127.0.0.1" ? peer.host : "0.0.0.0";
}

}  // namespace hyps::control
