#include "services/control/etcd_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <utility>

#include "common/base/proc_file.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/store/journal_cost.hpp"

namespace hyps::control {

Result<std::string> find_etcd() {
  if (auto program = find_program("etcd")) return program;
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

std::int64_t EtcdProcess::written_bytes() const {
  return disk_bytes_written(std::to_string(pid_)) + growth_overhead_bytes_;
}

// Unlike its log, etcd's database is not preallocated, so each growth costs the file system extra.
void EtcdProcess::count_database_growth() {
  std::error_code error;
  const auto bytes =
      static_cast<std::int64_t>(std::filesystem::file_size(folder_ / "etcd/member/snap/db", error));
  if (error) return;
  const std::int64_t growth = bytes - std::exchange(database_bytes_, bytes);
  if (growth > 0) growth_overhead_bytes_ += store::journal_bytes_for_blocks(growth);
}

Status EtcdProcess::keep_running() {
  count_database_growth();
  if (child_.wait(Milliseconds(0))) {
    pid_ = 0;
    std::error_code ignored;
    std::filesystem::rename(folder_ / "etcd.log", folder_ / "etcd.log.1", ignored);
    return Error{ErrorKind::io, "etcd has exited; see " + (folder_ / "etcd.log.1").string()};
  }
  return pid_ != 0 || runtime::now().steady < next_start_ ? Status() : start();
}

Status EtcdProcess::start() {
  next_start_ = runtime::now().steady + Milliseconds(1000);
  HYPS_CHECK(find_etcd());
  const auto log = Descriptor::for_writing(folder_ / "etcd.log", O_TRUNC, 0600);
  // A full disk must not keep etcd from starting.
  const int output = log.number() < 0 ? 2 : log.number();
  std::vector<std::string> environment{"GOGC=20"};
#ifdef __aarch64__
  environment.emplace_back("ETCD_UNSUPPORTED_ARCH=arm64");  // etcd 3.4 may refuse to run otherwise.
#endif
  HYPS_TRY(child_, ChildProcess::start({arguments_, {0, output, output}, environment}));
  pid_ = child_.pid();
  return {};
}

// On SIGTERM, a leading member first hands over to another one.
void EtcdProcess::stop() {
  pid_ = 0;
  child_.stop(Milliseconds(2000));
}

void EtcdProcess::drop_other_members() {
  constexpr const char* kFlag = "--force-new-cluster";
  if (arguments_.back() == kFlag) return;
  arguments_.emplace_back(kFlag);
  stop();
}

}  // namespace hyps::control
