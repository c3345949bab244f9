// Rounds: runs the core on what arrives, and does what it wants done (README.md, "Rounds"). All
// writes of a round are one, and what is to be said leaves after it. No thread, clock or random
// number of its own: tests/sim runs it as it is.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/cluster/messaging/compressor.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/store/store.hpp"
#include "common/cluster/transport/bus.hpp"
#include "services/hub/driver/aliases.hpp"
#include "services/hub/driver/core.hpp"
#include "services/hub/driver/lag_probe.hpp"
#include "services/hub/driver/mailbox.hpp"
#include "services/hub/driver/outgoing.hpp"
#include "services/hub/driver/piece_cache.hpp"
#include "services/hub/driver/pulses.hpp"
#include "services/hub/driver/relay_streams.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::hub {

class Rounds {
 public:
  // Sees what happens, as it happens.
  class Witness {
   public:
    virtual ~Witness() = default;
    virtual void before(const Event& event) = 0;
    virtual void after(const Event& event, bool had_effects) = 0;
    virtual void before(const Effect& effect) = 0;
  };
  struct Ports {
    bus::Outlet& bus;
    const bus::Inbox& inbox;  // in front of this
    std::shared_ptr<store::Store> store;
    std::function<Now()> now;
    // How the chunks of a large feature map leave: Compressor::encoder.
    std::function<bus::Compressor::Encoder(const bus::Compressor::Way& way,
                                           std::function<void(bus::Sent)> sent)>
        encoder;
    // Does slow work beside the hub's thread, and has it take() what comes of it. There is one of a
    // kind at a time.
    std::function<void(const char* kind, std::function<Event()> work)> aside;
    std::function<void(const Log&)> log;
    Witness* witness = nullptr;
    // Feature maps up to this size travel among the messages.
    std::uint64_t small_tensor_bytes = bus::kSmallTensorBytes;
    std::string alias_key = {};  // see Aliases
    // Whether messages wait for the hub's thread. If this is set, the hub also probes its lag.
    std::function<bool()> has_backlog = {};
    // Sees each publication, and passes on those that the followers' brokers need.
    std::function<void(const Publish&)> forward = [](const Publish&) {};
    // It blocks, and is called aside.
    std::function<Status(const PostWebhook&)> post = [](const PostWebhook&) { return Status(); };
  };

  // `seed` should differ at each start: streams are numbered from there on.
  Rounds(const Config& config, Restored restored, std::uint64_t seed, Ports ports);

  // Of the inbox in front.
  static bus::Inbox::Bounds arriving(const Config& config);

  void connected();
  void disconnected();
  void take_news(bus::News news);
  void take_beat(const std::string& topic, Blob frame);  // any thread may call it
  bool take_echo(const bus::Message& message);           // Returns false for other topics.
  static constexpr Milliseconds kTick{50};
  void tick();
  void take_mail();  // Takes what the bus's threads have reported. tick() does this too.
  // Runs the core on the event, once all before it is answered that has to be.
  void take(const Event& event);
  // Ends the round: what its effects answer, until nothing is left to answer; then all that is to
  // be said leaves.
  void end();

  [[nodiscard]] const State& state() const { return core_.state(); }
  [[nodiscard]] const ClientRecords& client_records() const { return core_.client_records(); }

 private:
  friend struct Act;

  Tick measure_lag();
  void answer_all();
  void step(const Event& event);
  void perform(std::vector<Effect> effects);
  void write_all();
  void read_parts();
  [[nodiscard]] DiskFree disk() const;
  [[nodiscard]] bool is_safe(const WorkerId& worker) const;
  void log(Log::Level level, std::string event, runtime::Fields fields = {}) const;

  const Ports ports_;
  const std::filesystem::path backup_folder_;
  const std::filesystem::path outgoing_backup_;
  Core core_;
  std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();  // taken with the next tick
  Aliases aliases_;
  Outgoing outgoing_;
  RelayStreams relays_;
  PieceCache pieces_;
  Pulses pulses_;
  LagProbe lag_probe_;
  // Whether the values of a task that voters are sent are wanted no more.
  std::map<protocol::TaskKey, std::shared_ptr<std::atomic<bool>>> values_;
  std::uint64_t next_stream_;
  int ticks_ = 0;
  std::deque<PartsRead::Part> wanted_parts_;
  bool is_reading_parts_ = false;
  // Of the round going on.
  std::vector<Persist> writes_;  // put off, to be done as one
  std::size_t write_bytes_ = 0;  // in them
  std::deque<Event> answers_;    // to Persist and ReadRecord
  std::deque<Event> failures_;   // of effects that could not be carried out
};

}  // namespace hyps::hub
