#include "services/control/etcd_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <thread>
#include <utility>

#include "common/base/proc_file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::control {
namespace {

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  return pointers;
}

}  // namespace

Result<std::string> find_etcd() {
  const char* path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  for (const std::string& folder : split(path == nullptr ? "/usr/bin" : path, ':')) {
    if (std::string program = folder + "/etcd"; ::access(program.c_str(), X_OK) == 0)
      return program;
  }
  return Error{ErrorKind::not_found,
               "etcd is not installed; run `sudo apt install etcd-server` on each control node"};
}

EtcdProcess::EtcdProcess(std::filesystem::path folder, const Membership& membership,
                         const http::Identity& identity, Milliseconds election_timeout)
    : folder_(std::move(folder)) {
  const Peer& self = membership.self;
  const std::string address = listening_address(self);
  const bool is_first = membership.initial_cluster.empty();
  arguments_ = {
      "etcd", "--name=" + self.name, "--data-dir=" + (folder_ / "etcd").string(),
      fmt::format("--listen-client-urls=https://{}:{}", address, self.port),
      fmt::format("--advertise-client-urls=https://{}:{}", self.host, self.port),
      fmt::format("--listen-peer-urls=https://{}:{}", address, self.port + 1),
      "--initial-advertise-peer-urls=" + self.peer_url(),
      "--initial-cluster=" +
          (is_first ? self.name + "=" + self.peer_url() : membership.initial_cluster),
      fmt::format("--initial-cluster-state={}", is_first ? "new" : "existing"),
      "--initial-cluster-token=" + membership.cluster,
      fmt::format("--election-timeout={}", election_timeout.count()),
      // A Pi with Ethernet and Wi-Fi may connect from another address than its certificate names.
      "--experimental-peer-skip-client-san-verification", "--pre-vote", "--max-txn-ops=100000",
      "--max-request-bytes=10000000",
      // The rest limits memory and writes to the SD card.
      "--snapshot-count=1000", "--max-snapshots=2", "--max-wals=2", "--backend-batch-interval=5s",
      "--auto-compaction-retention=30s", "--logger=zap", "--log-level=error"};
  for (const char* side : {"", "peer-"}) {
    arguments_.insert(arguments_.end(),
                      {fmt::format("--{}client-cert-auth", side),
                       fmt::format("--{}trusted-ca-file={}", side, identity.authority),
                       fmt::format("--{}cert-file={}", side, identity.certificate),
                       fmt::format("--{}key-file={}", side, identity.key)});
  }
}

bool EtcdProcess::has_data(const std::filesystem::path& folder) {
  std::error_code ignored;
  return std::filesystem::exists(folder / "etcd/member/wal", ignored);
}

std::int64_t EtcdProcess::written_bytes() const { return disk_bytes_written(std::to_string(pid_)); }

Status EtcdProcess::keep_running() {
  if (pid_ != 0 && ::waitpid(pid_, nullptr, WNOHANG) != 0) {
    pid_ = 0;
    std::error_code ignored;
    std::filesystem::rename(folder_ / "etcd.log", folder_ / "etcd.log.1", ignored);
    return Error{ErrorKind::io, "etcd has exited; see " + (folder_ / "etcd.log.1").string()};
  }
  return pid_ != 0 || runtime::now().steady < next_start_ ? Status() : start();
}

Status EtcdProcess::start() {
  next_start_ = runtime::now().steady + Milliseconds(1000);
  HYPS_TRY(const std::string program, find_etcd());
  const std::string log = folder_ / "etcd.log";
  std::vector<std::string> environment{"GOGC=20"};
#ifdef __aarch64__
  environment.emplace_back("ETCD_UNSUPPORTED_ARCH=arm64");  // etcd 3.4 may refuse to run otherwise.
#endif
  const auto argv = pointers_to(arguments_);
  const auto envp = pointers_to(environment);
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) return Error{ErrorKind::io, "the system refused to create a process for etcd"};
  if (pid == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    const int out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ::dup2(out, STDOUT_FILENO);
    ::dup2(out, STDERR_FILENO);
    ::closefrom(STDERR_FILENO + 1);  // Paho's sockets would stay open in the child.
    ::execve(program.c_str(), argv.data(), envp.data());
    ::_exit(1);
  }
  pid_ = pid;
  return {};
}

// On SIGTERM, a leading member first hands over to another one.
void EtcdProcess::stop() {
  constexpr Milliseconds kTimeout{2000};
  constexpr Milliseconds kStep{10};
  const pid_t pid = pid_.exchange(0);
  if (pid == 0) return;
  ::kill(pid, SIGTERM);
  for (Milliseconds waited{0}; waited < kTimeout; waited += kStep) {
    if (::waitpid(pid, nullptr, WNOHANG) != 0) return;
    std::this_thread::sleep_for(kStep);
  }
  ::kill(pid, SIGKILL);
  ::waitpid(pid, nullptr, 0);
}

void EtcdProcess::drop_other_members() {
  constexpr const char* kFlag = "--force-new-cluster";
  if (arguments_.back() == kFlag) return;
  arguments_.emplace_back(kFlag);
  stop();
}

}  // namespace hyps::control
