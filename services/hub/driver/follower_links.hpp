// FollowerLinks: the leader's connections to the other control nodes' brokers, through which it
// serves the clients that know only one address (README.md, "Control nodes").
#pragma once

#include <deque>

#include "services/hub/driver/feed_reader.hpp"
#include "services/hub/driver/input_batches.hpp"
#include "services/hub/driver/input_session.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The leader publishes on it every second, so that a follower knows that its images are read.
// Its echo shows the leader that the connection works.
inline constexpr const char* kLeaderTopic = "hyps/hub/leader";

class FollowerLinks {
 public:
  // `take` runs the core on an event. `on_linked` follows each new connection to a follower.
  FollowerLinks(const State& state, bus::Host& host, std::string secret,
                std::function<void(const Event&)> take, std::function<void()> on_linked)
      : s_(state),
        host_(host),
        secret_(std::move(secret)),
        take_(std::move(take)),
        on_linked_(std::move(on_linked)) {}

  void tick();
  void end_round();  // Call it after the round's writes.
  void forward(const Publish& message);
  void mirror(bus::Message message);
  void close();

 private:
  struct Link {
    Link(const FollowerLinks& all, const bus::Announcement::Node& follower)
        : node(follower.name),
          broker(follower.broker),
          session(all.s_.config, all.host_, broker),
          feed(all.s_, all.secret_, [this, &all](const Event& event) {
            const auto& image = std::get<QueuedInput>(event).input;
            if (image) note_response_topic(image->response_topic);
            all.take_(event);
          }) {}
    void note_response_topic(const std::string& topic);
    void close() {
      session.close();
      feed.on_closed();
    }

    std::string node;
    bus::Address broker;
    InputSession session;
    FeedReader feed;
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
  const std::string secret_;
  const std::function<void(const Event&)> take_;
  const std::function<void()> on_linked_;
  // A closed link stays, because its events may still wait for the hub's thread.
  std::deque<Link> links_;
  Milliseconds next_heartbeat_{0};
};

}  // namespace hyps::hub
