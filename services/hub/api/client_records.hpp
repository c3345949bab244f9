// The records that clients keep in the hub. They may hold secrets, so only clients that may send
// commands can read them; hyps/query does not offer them.
#pragma once

#include <set>
#include <utility>

#include "common/cluster/protocol/client.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

class ClientRecords {
 public:
  using Records = std::map<std::string, std::string>;
  struct CameraChange {
    std::string camera;
    std::string before;  // Records. A camera that does not exist has an empty one.
    std::string after;
    std::map<std::string, std::string> renamed_lines;  // The new names, by old name.
  };
  explicit ClientRecords(Io& io) : io_(io) {}

  void restore(Records records);
  // Without a key, the message holds a Patch.
  void put(const Peer& peer, const protocol::PutRecord& put);
  // An empty value deletes the record. An urgent change takes effect even if its write fails, and
  // is then stored as soon as possible.
  void write(const std::string& key, const std::string& value, bool is_urgent, Io::OnStatus then,
             std::map<std::string, std::string> renamed_lines = {});
  // The changes that have taken effect since the last call.
  std::vector<CameraChange> take_camera_changes() { return std::exchange(camera_changes_, {}); }
  // It includes the writes that are under way, and is empty if there is no such record.
  [[nodiscard]] std::string latest(const std::string& key) const;
  // The peer is told of the next change. It must ask again after that, or after a minute.
  void watch(const Peer& peer, Milliseconds now);
  void notify_watchers();
  [[nodiscard]] const Records& all() const { return records_; }
  static bool is_credential(const std::string& key);  // A login or an API key.
  // The name in a key `camera/<name>`.
  static std::optional<std::string> camera_in(const std::string& key);
  [[nodiscard]] std::set<std::string> cameras() const;
  [[nodiscard]] const Digest& digest() const { return digest_; }

 private:
  void replace(const Peer& peer, const protocol::PutRecord& put, bool is_urgent,
               std::map<std::string, std::string> renamed_lines = {});
  void update_digest();
  void store_later(const std::string& key);

  Io& io_;
  Records records_;
  std::multimap<std::string, std::string> pending_;  // Each key's writes are in order.
  Digest digest_;
  std::vector<CameraChange> camera_changes_;
  std::map<std::string, std::uint64_t> unstored_;  // With the number of the latest failure.
  std::uint64_t failures_ = 0;
  std::map<Peer, Milliseconds> watchers_;  // With the time at which each asked.
};

}  // namespace hyps::hub
