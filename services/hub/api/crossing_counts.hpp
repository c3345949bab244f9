// How many objects have crossed each line, by quarter of an hour (README.md, "Counts"). It is pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "common/cluster/store/store.hpp"

namespace hyps::hub {

class CrossingCounts {
 public:
  struct Crossing {
    std::string camera;
    std::string line;
    std::string label;
    std::string direction;
    auto operator<=>(const Crossing&) const = default;  // NOLINT(modernize-use-nullptr)
  };

  // The records' keys lack the prefix.
  void restore(const std::map<std::string, std::string>& records);
  // The sequence of the latest event that the stored records include.
  [[nodiscard]] std::uint64_t stored_through() const { return stored_through_; }
  void add(std::uint64_t sequence, const Crossing& crossing, std::int64_t unix_ms);
  // Returns what a crossing is called from now on, or nothing if it is to be deleted.
  using Rewrite = std::function<std::optional<Crossing>(Crossing)>;
  // The next write stores the result. Returns whether any count has changed.
  bool rewrite(std::uint64_t sequence, const Rewrite& rewritten);

  // The write that is due once the events up to `sequence` have been added, if there is one.
  std::optional<store::Batch> begin_write(std::uint64_t sequence);
  store::Batch begin_early_write(std::uint64_t sequence);  // Before events are deleted.
  void end_write(std::uint64_t sequence, bool has_succeeded);

  // The reply to the query `counts`, oldest day first.
  [[nodiscard]] std::string page(std::uint64_t since_unix_ms, std::uint64_t until_unix_ms) const;

 private:
  using Day = std::map<Crossing, std::map<int, std::uint32_t>>;  // By quarter of an hour.
  struct OpenDay {
    Day counts;
    std::uint64_t changed_by = 0;  // A sequence.
  };
  static Day parse(const std::string& text);
  static std::string text_of(const Day& day);

  // Both are keyed by the days since 1970, in UTC. Text takes less memory, and needs no parsing.
  std::map<std::uint64_t, std::string> closed_;
  std::map<std::uint64_t, OpenDay> open_;  // They have changes that are not stored.
  std::uint64_t stored_through_ = 0;
  bool is_writing_ = false;
};

}  // namespace hyps::hub
