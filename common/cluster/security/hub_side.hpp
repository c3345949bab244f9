// HubSide: the hub's channels with services, and with people who give it orders. Pure but for
// random numbers. Thread-safe; packets of one topic are taken by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "common/cluster/security/handshake.hpp"
#include "common/cluster/security/packet.hpp"

namespace hyps::seal {

// The role of a worker that may not enter the safe zone.
inline constexpr const char* kOpenWorker = "open-worker";

// What a worker's certificate does not let it claim in its Hello.
enum class Restriction : std::uint8_t {
  none,
  open_zone,
  accelerator,  // The certificate is that of a safe worker with another name, which hosts it.
};

// Whom the hub talks to.
struct Partner {
  std::string address;  // what its topics have in common: "hyps/w/w1"
  Holder holder;        // who must be there; no kind: a person, who need not seal
};

class HubSide {
 public:
  // A service that has no channel is neither heard nor spoken to.
  explicit HubSide(std::shared_ptr<const Credentials> own,
                   std::uint64_t rekey_after = kRekeyAfterRecords)
      : own_(std::move(own)), rekey_after_(rekey_after) {}

  struct Taken {
    std::optional<Blob>
        message{};                 // to be handed on; none: it was not for us, or not to be trusted
    std::optional<Blob> answer{};  // for the peer, as it is
    std::string problem{};         // why it was refused
    bool is_from_operator = false;  // The certificate of the message's channel says so.
    Restriction restriction = Restriction::none;
  };
  Taken take(const Partner& from, const std::string& topic, const Blob& packet);
  // As it is for who has no channel; nullopt: it must not be sent.
  std::optional<Blob> seal(Lane lane, const Partner& to, const std::string& topic,
                           const Blob& message);
  // A worker is gone, so an accelerator may take its name.
  void left(const std::string& address);

 private:
  struct Line {
    std::shared_ptr<Channel> now;
    std::shared_ptr<Channel> before;  // what was under way when a new one was made
    bool is_gone = false;
    Holder holder;  // Of both channels.
  };
  struct Begun {
    std::uint64_t channel = 0;
    std::unique_ptr<Handshake> handshake;
  };
  static constexpr std::size_t kMostBegun = 1024;
  static constexpr std::size_t kMostPeople = 256;  // each command of theirs is one

  Taken take_greeting(const Partner& from, const Greeting& greeting);
  Result<std::shared_ptr<Channel>> finish(const Partner& from, const Greeting& greeting,
                                          const Begun& begun);
  bool may_host(const Partner& accelerator, const Holder& host);
  Taken keep(const Partner& partner, std::shared_ptr<Channel> channel, Holder holder);
  Taken take_unsealed(const Partner& from, const Blob& packet);
  std::pair<std::shared_ptr<Channel>, Holder> find(const std::string& address, std::uint64_t id);

  const std::shared_ptr<const Credentials> own_;
  const std::uint64_t rekey_after_;     // In records.
  std::map<std::string, Begun> begun_;  // by address; only of the thread that takes greetings
  std::mutex mutex_;                    // of the next
  std::map<std::string, Line> lines_;   // by address
  std::deque<std::string> people_;      // of them, in the order in which they came
};

}  // namespace hyps::seal
