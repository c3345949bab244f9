#include "common/cluster/transport/leader_tracker.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/base/cache_folder.hpp"
#include "common/base/child_process.hpp"
#include "common/base/file.hpp"

namespace hyps::bus {
namespace {

namespace fs = std::filesystem;

// A broker on this machine starts with its clients and announces the other nodes itself.
fs::path memory_file(const fs::path& folder, const MqttOptions& options) {
  const bool is_local = options.host.starts_with("127.") || options.host == "localhost";
  if (folder.empty() || is_local) return {};
  return folder / (options.host + "_" + std::to_string(options.port));
}

Announcement recall(const fs::path& file) {
  constexpr std::size_t kMaxBytes = 16U << 10U;
  const auto text = read_file(file, kMaxBytes);
  return text ? decode_announcement(text->text()).value_or(Announcement()) : Announcement();
}

// A client that cannot write the file still follows the leader until it restarts.
void remember(const fs::path& file, const Announcement& directory) {
  std::error_code ignored;
  if (directory.nodes.empty()) {
    fs::remove(file, ignored);
  } else {
    fs::create_directories(file.parent_path(), ignored);
    (void)write_file(file, encode(directory));
  }
}

std::vector<Address> all_given(const MqttOptions& options, std::vector<Address> fallbacks) {
  fallbacks.insert(fallbacks.begin(), {options.host, options.port});
  return fallbacks;
}

}  // namespace

LeaderTracker::LeaderTracker(MqttOptions options, const std::vector<Address>& fallbacks,
                             const fs::path& memory_folder)
    : options_(std::move(options)),
      memory_(memory_file(memory_folder, options_)),
      remembered_(recall(memory_)),
      choice_(all_given(options_, fallbacks), remembered_) {}

Address LeaderTracker::broker() const {
  const std::lock_guard lock(mutex_);
  return choice_.broker();
}

std::string LeaderTracker::refusal() const {
  const std::lock_guard lock(mutex_);
  return choice_.refusal();
}

bool LeaderTracker::expects_leader() const {
  const std::lock_guard lock(mutex_);
  return choice_.expects_leader();
}

void LeaderTracker::receive(const Address& from, std::string_view payload) {
  const auto announcement = decode_announcement(payload);
  const std::lock_guard lock(mutex_);
  if (announcement) choice_.receive(from, *announcement);
}

void LeaderTracker::note_unreachable() {
  const std::lock_guard lock(mutex_);
  choice_.note_unreachable();
}

Address LeaderTracker::update() {
  std::unique_lock lock(mutex_);
  Address broker = choice_.broker();
  const std::vector<Address> others = choice_.other_brokers();
  const bool has_changed = choice_.directory() != remembered_;
  if (has_changed) remembered_ = choice_.directory();
  lock.unlock();

  if (has_changed && !memory_.empty()) remember(memory_, remembered_);
  std::erase_if(watchers_, [&](const auto& one) { return !std::ranges::count(others, one.first); });
  for (const Address& address : others) {
    if (watchers_.contains(address)) continue;
    MqttOptions options = options_;
    options.host = address.host;
    options.port = address.port;
    options.client_id += "-watch";
    options.report = nullptr;
    auto& watcher = watchers_[address] = make_mqtt_pulse(std::move(options));
    watcher->start(kAnnouncementTopic, [this, address](const std::string&, const Blob& payload) {
      receive(address, payload.text());
    });
  }
  return broker;
}

fs::path control_nodes_folder() {
  const fs::path folder = environment("CACHE_DIRECTORY", user_cache_folder().value_or(""));
  return folder.empty() ? folder : folder / ".control-nodes";
}

}  // namespace hyps::bus
