// The history of camera events, their thumbnails, and each camera's scene (README.md).
#pragma once

#include <map>
#include <set>

#include "common/cluster/protocol/client.hpp"
#include "services/hub/api/client_records.hpp"
#include "services/hub/api/crossing_counts.hpp"
#include "services/hub/api/event_index.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::hub {

class CameraEvents {
 public:
  CameraEvents(const State& state, Io& io) : s_(state), io_(io) {}

  // Jobs do not wait for the history. Each tick parses some records, and a request all the rest.
  void restore(std::map<std::string, std::string> records, std::set<std::string> pictures,
               const std::map<std::string, std::string>& counts);
  void tick();
  // Only the scenes of the `defined` cameras are stored.
  void put(const Peer& peer, const protocol::PutEvents& put, const std::set<std::string>& defined);
  // Also cancels the camera's pending notifications.
  void forget_scene(const std::string& camera);
  // Replies to the query `notifications` with the camera's oldest pending event. The name is
  // CAMERA, or CAMERA/ID with the event that the gateway has finished.
  std::string next_notification(const std::string& name);
  // The query's name is CAMERA, CAMERA/VISIT with the sequence of any of the visit's events, or
  // CAMERA/counts for all its visits and its counts.
  void delete_visits(const Peer& peer, const protocol::Query& query,
                     const std::set<std::string>& defined);
  // Changes the line or the direction of crossings, in the counts and in the stored events.
  void rename_crossings(
      const std::function<CrossingCounts::Crossing(CrossingCounts::Crossing)>& renamed);

  // The queries `events` or `visits`, `counts`, `event_picture` and `scene`. The first fails for a
  // camera or label that neither the stored events nor the cameras in `records` have.
  void list(const Question& question, const ClientRecords& records, const Replier& reply) const;
  [[nodiscard]] std::string counts(const Question& question) const;
  void read_picture(const std::string& id, const Replier& reply) const;
  void read_scene(const std::string& camera, const Replier& reply) const;

 private:
  void parse_restored(std::size_t count = SIZE_MAX) const;
  void add(EventIndex::Entry entry) const;
  void store_counts() const;
  void settle(const std::function<bool(const EventIndex::Entry&)>& matches);
  void erase_if(const std::function<bool(const EventIndex::Entry&)>& matches, const Replier& reply,
                bool have_counts_changed = false);
  [[nodiscard]] std::uint64_t counted_through() const;
  void persist_with_counts(store::Batch batch, Io::OnStatus then);

  const State& s_;
  Io& io_;
  Milliseconds next_expiry_{0};
  std::set<std::uint64_t> erasing_;  // The sequences whose deletion is being written.
  // Removed cameras whose visits were deleted. Their gateways may still send some last events.
  std::set<std::string> forgotten_;
  // Queries complete the restoration, so these are mutable.
  mutable std::map<std::string, std::string> unparsed_;
  mutable std::set<std::string> unclaimed_pictures_;  // The keys that no parsed record has named.
  mutable EventIndex index_;
  mutable CrossingCounts counts_;
  mutable std::uint64_t last_sequence_ = 0;
  mutable std::uint64_t counted_sequence_ = 0;
};

}  // namespace hyps::hub
