// Shell: the core's hands. One thread runs the core; the bus's thread and the compute thread post
// to it; files are fetched from here.
#pragma once

#include <atomic>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/cluster/messaging/compressor.hpp"
#include "common/cluster/messaging/hub_link.hpp"
#include "common/cluster/runtime/file_transfer.hpp"
#include "common/cluster/transport/pulse.hpp"
#include "services/worker/board.hpp"
#include "services/worker/bundle_cache.hpp"
#include "services/worker/computer.hpp"
#include "services/worker/condition.hpp"
#include "services/worker/core.hpp"
#include "services/worker/pace.hpp"

namespace hyps::worker {

struct ShellOptions {
  CoreConfig core;
  std::filesystem::path cache_folder;
  std::uint64_t cache_bytes = 0;
  std::string compression = "auto";              // of results: auto, on, off
  std::function<protocol::Pace()> measure = {};  // how fast this machine is now
  // These serve accelerators, and are called on the shell's thread.
  std::function<void(const protocol::AcceleratorOrders&)> on_orders = [](const auto&) {};
  std::function<void(const protocol::AcceleratorSample&)> on_sample = [](const auto&) {};
  std::function<void()> on_hub_lost = [] {};  // The connection has ended, or another hub has come.
  bool greets_new_hub = true;
  engine::FileReader read_sensor = this_system().read;
};

class Shell {
 public:
  // With this engine, on a thread of its own.
  Shell(ShellOptions options, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
        std::unique_ptr<engine::Engine> engine);
  Shell(ShellOptions options, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
        MakeComputer make_computer);

  // Until `stopped`; then says goodbye. The error: the cache folder cannot be used.
  Status run(const std::atomic<bool>& stopped);
  void send(protocol::Message message);  // It is thread-safe.

 private:
  // Ends of streams, told by the bus's thread, which must never wait for ours.
  struct Ended {
    std::mutex mutex;
    std::vector<std::uint64_t> streams;
  };
  using Flag = std::shared_ptr<std::atomic<bool>>;

  [[nodiscard]] bus::HubLink::Handlers handlers();
  void handle(Result<protocol::Message> message);
  void tick();
  void step(const Event& event);

  void add_own_problems(protocol::Heartbeat& heartbeat) const;
  void perform(const Publish& effect);
  void perform(const Pulse& effect);
  void perform(const SendTensor& effect);
  void perform(const StopSending& effect);
  void perform(const Drop& effect) { link_.drop(effect.stream); }
  void perform(const Fetch& effect);
  void perform(const Keep& effect);
  void perform(const Load& effect);
  void perform(const Unload& effect);
  void perform(const Retain& effect);
  void perform(const Compute& effect);
  void perform(const Wait& effect);
  void perform(const Log& effect) { runtime::log(effect); }

  void send_small(const SendTensor& effect);
  void return_part(const Digest& file, std::uint64_t offset);
  void on_refused(const protocol::Refused& refused);
  void check_fetches();
  void check_ended();

  const ShellOptions options_;
  Core core_;
  BundleCache cache_;
  runtime::FileFetcher fetcher_;
  std::map<Serial, std::vector<protocol::FileRef>> fetches_;
  std::map<std::uint64_t, Flag> sending_;
  std::shared_ptr<Ended> ended_ = std::make_shared<Ended>();
  bus::HubLink link_;
  ConditionWatch condition_;
  BoardWatch board_{options_.read_sensor};
  bus::Compressor compressor_;  // asked by the bus's thread
  std::unique_ptr<bus::Pulse> pulse_;
  const MakeComputer make_computer_;
  // Last: their threads post to the link.
  std::unique_ptr<Computer> compute_;
  std::unique_ptr<PaceWatch> pace_watch_;
};

}  // namespace hyps::worker
