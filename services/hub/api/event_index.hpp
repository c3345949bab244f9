// The stored camera events in memory: which of them are kept, and which match a query. It is pure.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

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
    bool is_rejection = false;
  };

  static constexpr std::size_t kMaxPictureBytes = 256U << 10U;
  // A hundred events of the largest size fit, which `hyps get events` of 0.4.0 expects in one page.
  static constexpr std::size_t kMaxPageBytes = 512U << 10U;

  // Returns nullopt if the stored record is malformed.
  static std::optional<Entry> parse(std::string record);

  void add(Entry entry);  // REQUIRES: its sequence is the highest.
  // Drops the oldest events and pictures beyond the limits, and returns their keys in the store.
  std::vector<std::string> trim();

  [[nodiscard]] bool contains(const std::string& id) const { return ids_.contains(id); }
  [[nodiscard]] const Entry* find(const std::string& id) const;
  [[nodiscard]] bool has_camera(const std::string& camera) const;
  [[nodiscard]] bool has_label(const std::string& label) const;
  // The reply to the query `events`. It has at least one event if any matches.
  [[nodiscard]] std::string page(const Question& question, bool shows_pictures) const;

 private:
  std::deque<Entry> entries_;  // By sequence.
  std::set<std::string> ids_;
  std::int64_t picture_bytes_ = 0;
};

}  // namespace hyps::hub
