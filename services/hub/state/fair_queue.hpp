// The order in which a model's waiting jobs start: round robin between senders, and first in,
// first out within a sender. A job is identified by its place (Job::place).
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
  // A source, and a number that tells apart the clients that name none.
  using Sender = std::pair<std::string, std::size_t>;

  FairQueue() = default;
  FairQueue(const FairQueue&) = delete;
  FairQueue& operator=(const FairQueue&) = delete;

  void add(const Sender& sender, std::uint64_t place);
  // Does nothing if the job is not queued.
  void remove(const Sender& sender, std::uint64_t place);
  [[nodiscard]] std::int64_t size_of(const std::string& source) const;
  [[nodiscard]] std::int64_t size_of(const Sender& sender) const;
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

  std::map<Sender, Source> sources_;
  std::map<std::uint64_t, Source*> rotation_;  // Keyed by turn.
  std::uint64_t last_turn_ = 0;
};

}  // namespace hyps::hub
