#include "services/cli/local/cluster_note.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/proc_file.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* kUp = "up";
constexpr const char* kBrokerFile = "broker";
constexpr const char* kNodes = "nodes";
constexpr std::size_t kMaxNoteBytes = 64U << 10U;

fs::path note_folder() { return fs::path(environment("HOME", "/tmp")) / ".hyps"; }

std::string text_of(const Pids& children) {
  std::string text = fmt::format("{} {}\n", kUp, ::getpid());
  for (const auto& [name, pid] : children) text += fmt::format("{} {}\n", name, pid);
  return text;
}

// 0: there is no such process. /proc/PID/stat is "PID (NAME) STATE PARENT …", and NAME is anything.
pid_t parent_of(pid_t pid) {
  const std::string stat = read_proc_file(fmt::format("/proc/{}/stat", pid)).value_or("");
  const std::size_t name_end = stat.rfind(')');
  if (name_end == std::string::npos) return 0;
  std::istringstream fields(stat.substr(name_end + 1));
  std::string state;
  pid_t parent = 0;
  fields >> state >> parent;
  return state == "Z" ? 0 : parent;
}

fs::path clusters_folder() { return note_folder() / "up"; }

// Whose note this is; 0: nobody's.
pid_t up_of(const fs::path& nodes) {
  std::ifstream file(nodes);
  std::string name;
  pid_t pid = 0;
  return file >> name >> pid && name == kUp ? pid : 0;
}

// The folder of the last `hyps up` that runs; empty: none does. Those of killed ones go.
fs::path last_running() {
  std::error_code ignored;
  fs::path last;
  fs::file_time_type last_time;
  for (const auto& entry : fs::directory_iterator(clusters_folder(), ignored)) {
    const pid_t up = up_of(entry.path() / kNodes);
    if (up == 0 || parent_of(up) == 0) {
      fs::remove_all(entry.path(), ignored);
      continue;
    }
    const auto time = fs::last_write_time(entry.path() / kBrokerFile, ignored);
    if (last.empty() || time > last_time) {
      last = entry.path();
      last_time = time;
    }
  }
  return last;
}

}  // namespace

fs::path certificates_folder() { return note_folder() / "certs"; }
fs::path broker_file() { return note_folder() / kBrokerFile; }
fs::path nodes_file() { return note_folder() / kNodes; }

ClusterNote::ClusterNote(const std::string& broker, const Pids& children)
    : own_(clusters_folder() / std::to_string(::getpid())) {
  std::error_code ignored;  // without a home the others need --broker
  fs::create_directories(own_, ignored);
  (void)write_file(own_ / kNodes, text_of(children));
  (void)write_file(own_ / kBrokerFile, broker + "\n");
  (void)write_file(nodes_file(), text_of(children));
  (void)write_file(broker_file(), broker + "\n");
  written_ = children;
}

ClusterNote::~ClusterNote() {
  std::error_code ignored;
  fs::remove_all(own_, ignored);
  if (up_of(nodes_file()) != ::getpid()) return;  // another one came after this
  const fs::path other = last_running();
  for (const auto& [name, file] : {std::pair(kBrokerFile, broker_file()), {kNodes, nodes_file()}}) {
    const auto text = read_file(other / name, kMaxNoteBytes);
    if (other.empty() || !text.ok() || !write_file(file, text->text()).ok()) {
      fs::remove(file, ignored);
    }
  }
}

void ClusterNote::update(const Pids& children) {
  if (children == written_) return;
  const std::string text = text_of(children);
  const bool is_last = up_of(nodes_file()) == ::getpid();
  const bool is_told = !is_last || write_file(nodes_file(), text).ok();
  if (write_file(own_ / kNodes, text).ok() && is_told) written_ = children;
}

Result<LocalCluster> find_local_cluster() {
  const Error none{ErrorKind::not_found,
                   "`hyps up` is not running here; for containers, pass --project NAME"};
  const auto file = read_file(nodes_file(), kMaxNoteBytes);
  if (!file) return none;
  LocalCluster cluster;
  std::istringstream lines{std::string(file->text())};
  std::string name;
  pid_t pid = 0;
  while (lines >> name >> pid) {
    if (name == kUp) {
      cluster.up = pid;
    } else {
      cluster.nodes[name] = pid;
    }
  }
  if (cluster.up <= 0 || parent_of(cluster.up) == 0) return none;
  for (auto& [node, process] : cluster.nodes) {
    if (process > 0 && parent_of(process) != cluster.up) process = 0;
  }
  return cluster;
}

}  // namespace hyps::cli
