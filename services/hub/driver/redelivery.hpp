// Redelivery: recovers the images that were published to a broker without the plugin while the hub
// was away (README.md, "The input session"). Each such image also arrives through a persistent
// session, and whichever copy comes first becomes the job. It has no thread or clock, so tests/sim
// runs it as it is.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>

#include "services/hub/driver/input_batches.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

inline constexpr const char* kNoSessionAdvice =
    "Images that are published while the hub restarts are lost, because it has no session at the "
    "broker. Allow the client ID hyps-inputs a persistent session there; see docs/promises.md.";

// One object serves one connection of the hub to the broker.
class Redelivery {
 public:
  // `claim` is "<hub> <number> <session>". `take` runs the core on an event.
  Redelivery(const State& state, std::string claim, std::function<void(const Event&)> take);

  // REQUIRES: the broker has the claim, and the session began to connect after that.
  void attach(bus::Session& session) { session_ = &session; }
  // Takes a message of the main connection. Returns false if the session has no copy of it.
  bool take_live(const bus::Message& message);
  void on_session_connected();
  void on_batch(std::vector<bus::Message> batch);
  void tick();
  void end_round();  // Call it after the round's writes.
  // Passes on the live images that wait behind the backlog.
  void release_held(std::size_t bytes_to_keep = 0);
  [[nodiscard]] bool has_acknowledged() const { return has_acknowledged_; }

 private:
  enum class Copy : std::int8_t { live = 1, session = -1 };

  [[nodiscard]] bool is_kept(const bus::Message& message) const;
  void take_claim(const bus::Message& message);
  void take_first_copy(bus::Message message, Copy copy);
  void follow_models();
  void expire_live_copies();

  const State& s_;
  const std::string claim_;
  const std::function<void(const Event&)> take_;
  bus::Session* session_ = nullptr;
  std::set<ModelName> subscribed_;
  struct Copies {
    int balance = 0;  // Live copies minus session copies.
    Milliseconds live_at{0};
  };
  std::map<Digest, Copies> unpaired_;  // By message.
  Milliseconds paired_until_{0};  // The session has delivered the twins of earlier live copies.
  Milliseconds next_expiry_{0};

  bool is_catching_up_ = true;
  bool has_backlog_ = false;
  std::string other_hub_;  // It has served the images that the session is delivering.
  std::deque<bus::Message> held_;
  std::size_t held_bytes_ = 0;
  std::size_t bytes_after_claim_ = 0;     // It counts the live images.
  std::optional<Milliseconds> heard_at_;  // From the session.

  InputBatches batches_;
  bool has_acknowledged_ = false;
};

}  // namespace hyps::hub
