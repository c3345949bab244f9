// FeedReader: reads the queue of images of one broker's plugin (README.md, "The plugin's feed").
#pragma once

#include <deque>

#include "common/cluster/messaging/input_feed.hpp"
#include "common/cluster/transport/session.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the plugin has queued or refused this image, so that its published copy is not needed.
bool is_queued_by_broker(const bus::Message& image);

class FeedReader {
 public:
  // `secret` opens sealed images. It is empty without encryption. `take` runs the core on an event.
  FeedReader(const State& state, std::string secret, std::function<void(const Event&)> take);

  // `seed` must differ each time.
  void on_connected(bus::Session& session, std::uint64_t seed);
  void on_closed() { session_ = nullptr; }
  // Returns false if the message is not part of the feed.
  bool on_message(const bus::Message& message);
  void tick();
  void end_round();  // Call it after the round's writes.

 private:
  void begin_again();
  bool update_rules();
  void take_image(const bus::plugin::Delivery& delivery, const Blob& payload);
  void report();

  const State& s_;
  const std::string secret_;
  const std::function<void(const Event&)> take_;
  bus::Session* session_ = nullptr;
  bus::plugin::Taken taken_;
  std::int64_t next_index_ = 0;
  bool has_plugin_ = false;
  std::optional<bus::plugin::Ticket> received_;  // In this round.
  // The latest image of each round, with the sync that covers it.
  std::deque<std::pair<std::uint64_t, bus::plugin::Ticket>> unsynced_;
  Milliseconds next_report_{0};
};

}  // namespace hyps::hub
