// FollowerLinks: the leader's connections to the other control nodes' brokers, through which it
// serves the clients that know only one address (README.md, "Control nodes").
#pragma once

#include <deque>

#include "services/hub/driver/input_batches.hpp"
#include "services/hub/driver/input_session.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The leader publishes on it every second, so that a follower knows that its images are read.
// Its echo shows the leader that the connection works.
inline constexpr const char* kLeaderTopic = "hyps/hub/leader";

class FollowerLinks {
 public:
  // `take` runs the core on an event.
  FollowerLinks(const State& state, bus::Host& host, std::function<void(const Event&)> take)
      : s_(state), host_(host), take_(std::move(take)) {}

  void tick();
  void end_round();  // Call it after the round's writes.
  void forward(const Publish& message);
  void close();

 private:
  struct Link {
    Link(const State& s, bus::Host& host, const bus::Announcement::Node& follower)
        : node(follower.name), broker(follower.broker), session(s.config, host, broker) {}
    std::string node;
    bus::Address broker;
    InputSession session;
    InputBatches batches;
    Milliseconds heard_at{0};
    Milliseconds max_silence{5000};
    bool awaits_first_message = false;
    std::deque<std::string> response_topics;  // The latest ones of its clients.
  };

  void open(Link& link);
  void keep_alive(Link& link);
  void on_connected(Link& link);
  void on_message(Link& link, bus::Message message);

  const State& s_;
  bus::Host& host_;
  const std::function<void(const Event&)> take_;
  // A closed link stays, because its events may still wait for the hub's thread.
  std::deque<Link> links_;
  Milliseconds next_heartbeat_{0};
};

}  // namespace hyps::hub
