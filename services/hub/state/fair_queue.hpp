// The order in which a model's waiting jobs start: round robin between sources, and first in,
// first out within a source. A job is identified by its place (Job::place).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace hyps::hub {

class FairQueue {
 public:
  FairQueue() = default;
  FairQueue(const FairQueue&) = delete;
  FairQueue& operator=(const FairQueue&) = delete;

  void add(const std::string& source, std::uint64_t place);
  // Does nothing if the job is not queued.
  void remove(const std::string& source, std::uint64_t place);
  [[nodiscard]] std::int64_t size_of(const std::string& source) const;
  [[nodiscard]] std::int64_t sources() const { return std::ssize(sources_); }

  // Returns the next job that can start and moves its source to the end of the rotation. The job
  // stays queued until it is removed.
  std::optional<std::uint64_t> next(const std::function<bool(std::uint64_t place)>& can_start);

 private:
  struct Source {
    std::uint64_t turn = 0;
    std::set<std::uint64_t> places;  // Never empty.
  };
  void move_to_end(Source& source);

  std::map<std::string, Source> sources_;
  std::map<std::uint64_t, Source*> rotation_;  // Keyed by turn.
  std::uint64_t last_turn_ = 0;
};

}  // namespace hyps::hub
