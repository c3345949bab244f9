// The history of camera events, their thumbnails, and each camera's scene (README.md).
#pragma once

#include <deque>
#include <set>

#include "common/protocol/client.hpp"
#include "services/hub/api/client_records.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::hub {

class CameraEvents {
 public:
  CameraEvents(const State& state, Io& io) : s_(state), io_(io) {}

  void restore(const std::map<std::string, std::string>& records,
               const std::set<std::string>& pictures);
  void put(const Peer& peer, const protocol::PutEvents& put, bool is_defined);
  void forget_scene(const std::string& camera);

  // The queries `events`, `event_picture` and `scene`. The first fails for a camera or label that
  // neither the stored events nor the cameras in `records` have.
  void list(const Question& question, const ClientRecords& records, const Replier& reply) const;
  void read_picture(const std::string& id, const Replier& reply) const;
  void read_scene(const std::string& camera, const Replier& reply) const;

 private:
  struct Entry {
    std::uint64_t sequence = 0;
    std::string id;
    std::string camera;
    std::string label;
    std::int64_t captured_unix_ms = 0;
    std::int64_t picture_bytes = 0;  // 0 if it has no picture any more.
    std::string record;
  };
  static std::optional<Entry> parse_entry(std::string record);
  [[nodiscard]] std::string page(const Question& question) const;
  void add(Entry entry);
  void trim();

  const State& s_;
  Io& io_;
  std::deque<Entry> entries_;  // By sequence.
  std::set<std::string> ids_;
  std::uint64_t last_sequence_ = 0;
  std::int64_t picture_bytes_ = 0;
};

}  // namespace hyps::hub
