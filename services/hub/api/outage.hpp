// Outage: a time without one of the cluster's central parts, with its length and its effect.
#pragma once

#include <optional>
#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the hub needs a manager or voter, and has none.
bool is_missing(const State& s, bus::Role role);

class Outage {
 public:
  enum class Of : std::uint8_t { hub, broker, network, manager, voter };

  // `cause` is the story's beginning.
  Outage(Of of, std::string cause, Milliseconds began)
      : of_(of), cause_(std::move(cause)), began_(began) {}

  // Whether no image reaches the hub, and no result leaves it.
  static bool stops_all(Of of) { return of == Of::hub || of == Of::broker; }
  // Whether the jobs of this model wait for this part of the cluster.
  static bool affects(const State& s, Of of, const protocol::ModelRecord& model);
  // Counts the jobs that wait now for this part of the cluster.
  static std::int64_t count_waiting(const State& s, Of of);

  void follow(const State& s) { waiting_ = std::max(waiting_, count_waiting(s, of_)); }
  void count_held_back() { ++held_back_; }
  void end(Milliseconds now) { length_ = now - began_; }

  [[nodiscard]] Milliseconds began() const { return began_; }
  [[nodiscard]] std::string story() const;

 private:
  Of of_;
  std::string cause_;
  Milliseconds began_;
  std::optional<Milliseconds> length_;
  std::int64_t waiting_ = 0;    // The most jobs at one time.
  std::int64_t held_back_ = 0;  // Images that became jobs only after the end.
};

}  // namespace hyps::hub
