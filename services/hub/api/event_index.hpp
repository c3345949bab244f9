// The stored camera events in memory: which of them are kept, and which match a query. It is pure.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/vision/types/camera_event.hpp"
#include "services/hub/api/queries.hpp"

namespace hyps::hub {

class EventIndex {
 public:
  struct Entry {
    std::uint64_t sequence = 0;
    std::string id;
    std::string camera;
    std::string label;  // In lower case.
    std::int64_t captured_unix_ms = 0;
    std::int64_t picture_bytes = 0;  // 0 if it has no picture any more.
    std::string record;
    CameraEvent::Kind kind = CameraEvent::Kind::unknown;
    TrackId track = 0;
    std::uint64_t visit = 0;  // The sequence of the first event of this object.
    bool is_pending = false;  // The record has the key `webhook`, so its notification is unsent.
    bool is_outage = false;   // The camera failed or returned. Only its webhook learns of this.
  };
  struct Backlog {
    const Entry* oldest = nullptr;
    std::size_t waiting = 0;
  };

  static constexpr std::size_t kMaxPictureBytes = 256U << 10U;
  // A hundred events of the largest size fit, which `hyps get events` of 0.4.0 expects in one page.
  static constexpr std::size_t kMaxPageBytes = 512U << 10U;

  // Returns nullopt if the stored record is malformed.
  static std::optional<Entry> parse(std::string record);

  void add(Entry entry);  // REQUIRES: its sequence is the highest.
  // Drops the oldest events and pictures beyond the limits, and returns their keys in the store.
  std::vector<std::string> trim();
  void erase(const std::set<std::uint64_t>& sequences);
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }

  // The camera's pending events.
  [[nodiscard]] Backlog backlog(const std::string& camera) const;
  // Ends the pending state of the matching events, and returns them with their new records.
  std::vector<const Entry*> settle(const std::function<bool(const Entry&)>& matches);
  // Replaces an event's record by one that differs in none of the entry's other members.
  void replace_record(std::uint64_t sequence, std::string record);
  // How many of the camera's events were removed while pending, since the last call.
  std::size_t take_lost(const std::string& camera) { return std::exchange(lost_[camera], 0); }

  [[nodiscard]] bool contains(const std::string& id) const { return ids_.contains(id); }
  [[nodiscard]] const Entry* find(const std::string& id) const;
  [[nodiscard]] bool has_camera(const std::string& camera) const;
  [[nodiscard]] TrackId highest_track(const std::string& camera) const;  // It is 0 without any.
  // The names that choose any stored event, in lower case.
  [[nodiscard]] std::set<std::string> label_names() const;
  // The reply to the query `events`. It has at least one event if any matches.
  [[nodiscard]] std::string page(const Question& question, bool shows_pictures) const;
  // The reply to the query `visits`, which lists the objects that have a matching event.
  [[nodiscard]] std::string visits(const Question& question, bool shows_pictures) const;

 private:
  struct Visit {
    std::uint64_t first = 0;  // Sequences.
    std::uint64_t latest = 0;
    std::int64_t latest_unix_ms = 0;
    int places = 0;  // That it has entered and not left.
  };
  using Object = std::tuple<std::string, TrackId, std::string>;  // With its camera and label.

  void unlist(const Entry& entry);

  std::map<Object, Visit> visits_;  // The latest of each object.
  std::deque<Entry> entries_;       // By sequence.
  std::set<std::string> ids_;
  std::map<std::string, int> labels_;  // With their numbers of events.
  std::int64_t picture_bytes_ = 0;
  std::map<std::string, std::size_t> lost_;  // By camera.
};

}  // namespace hyps::hub
