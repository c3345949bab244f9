// PeerSide: a service's channel with the hub, made anew at each connection and for each hub. Pure
// but for random numbers. seal() may be called by any thread, all else by one at a time.
//
//   away ── the hub is there, and seals ──▶ greeting ── its first sealed packet ──▶ open
//     └──── it is there, and does not ────▶ open, unsealed; where sealing is required: away
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/base/time.hpp"
#include "common/cluster/security/handshake.hpp"
#include "common/cluster/security/packet.hpp"

namespace hyps::seal {

class PeerSide {
 public:
  PeerSide(std::shared_ptr<const Credentials> own, bool required,
           std::uint64_t rekey_after = kRekeyAfterRecords)
      : own_(std::move(own)), required_(required), rekey_after_(rekey_after) {}

  struct Effects {
    std::optional<Blob> send{};     // to the hub, as it is
    std::optional<Blob> message{};  // of the hub
    bool is_open = false;           // from now on the hub can be spoken to
    std::string problem{};          // for people
    bool is_refused = false;        // it is about one packet
  };
  Effects connected(Milliseconds now);  // to the broker
  void disconnected();
  Effects hub_came(bool seals, Milliseconds now);
  void hub_left();
  Effects take(const std::string& topic, const Blob& packet, Milliseconds now);
  Effects tick(Milliseconds now);

  // As it is for a hub that does not seal; nullopt: no hub has been spoken to yet.
  std::optional<Blob> seal(Lane lane, const std::string& topic, const Blob& message);
  // Whether a hub is online, but has not finished the handshake. Any thread may call this.
  [[nodiscard]] bool awaits_hub() const { return state_ == State::greeting; }

 private:
  enum class State : std::uint8_t { away, greeting, open };
  enum class Hub : std::uint8_t { none, seals, does_not_seal };
  // Lost greetings are said again.
  static constexpr Milliseconds kPatience{3000};

  Effects begin(Milliseconds now);
  Effects take_greeting(const Greeting& greeting, Milliseconds now);
  Effects answer(const Greeting& greeting);
  Effects open_with(std::shared_ptr<Channel> channel);
  Effects give_up(const std::string& why);
  Effects go_unsealed();

  const std::shared_ptr<const Credentials> own_;
  const bool required_;
  const std::uint64_t rekey_after_;  // In records.
  bool is_connected_ = false;
  Hub hub_ = Hub::none;
  std::atomic<State> state_ = State::away;
  Milliseconds since_{0};  // of the state
  std::uint64_t id_ = 0;   // of the channel that is being made
  std::unique_ptr<Handshake> handshake_;
  std::shared_ptr<Channel> made_;    // the hub has not used it yet
  std::shared_ptr<Channel> before_;  // what was under way when a new one was made
  std::mutex mutex_;                 // of the next two, which only the one thread changes
  std::shared_ptr<Channel> channel_;
  bool is_unsealed_ = false;
};

}  // namespace hyps::seal
