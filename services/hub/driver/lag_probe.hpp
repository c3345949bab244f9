// Measures how late the hub reads its messages, by sending itself one through the broker. The
// measurement includes every queue on the way, in the hub, on its link and in the broker.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "common/base/time.hpp"

namespace hyps::hub {

inline constexpr const char* kEchoTopic = "hyps/hub/echo";

class LagProbe {
 public:
  // Returns the payload of a probe, if one is due.
  std::optional<std::string> send(Milliseconds now);
  void receive(std::string_view payload, Milliseconds now);
  [[nodiscard]] Milliseconds lag(Milliseconds now) const;

 private:
  std::deque<Milliseconds> unanswered_;
  Milliseconds sent_at_{0};
  // It is empty until a probe has returned, because a broker's access list may drop them all.
  std::optional<Milliseconds> round_trip_;
};

}  // namespace hyps::hub
