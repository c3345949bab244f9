// Whether a model receives single images or a stream (models/README.md, "Following the load").
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/time.hpp"

namespace hyps::hub {

class Demand {
 public:
  void add_job(Milliseconds now) { last_job_ = now; }
  void add_checkpoint(std::uint64_t bytes) { excess_bytes_ += static_cast<double>(bytes); }
  // A client has announced many images, so a backlog that begins now counts at once.
  void expect_stream(Milliseconds now) { expected_until_ = now + kMinQuiet; }
  // For a camera's model, and for one that was streaming before the hub restarted.
  void assume_streaming(Milliseconds now) {
    is_streaming_ = true;
    last_job_ = now;
  }

  // Called on every tick. A backlog counts once it has lasted for `patience`. Returns whether
  // is_streaming() has changed.
  bool update(bool has_backlog, Milliseconds patience, Milliseconds now);
  [[nodiscard]] bool is_streaming() const { return is_streaming_; }

 private:
  static constexpr Milliseconds kMinQuiet{60'000};

  bool is_streaming_ = false;
  std::optional<Milliseconds> backlog_since_;
  Milliseconds last_backlog_{0};
  Milliseconds last_job_{0};
  Milliseconds expected_until_{0};
  Milliseconds updated_{0};
  Milliseconds ended_{0};
  Milliseconds quiet_ = kMinQuiet;  // A pause of this length ends the stream.
  double excess_bytes_ = 0;  // Checkpoints beyond what an SD card should take; a leaky bucket.
};

}  // namespace hyps::hub
