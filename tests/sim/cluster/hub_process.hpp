// The hub's process: the real one but for its threads and clocks, over a simulated bus and disk.
#pragma once

#include <memory>
#include <optional>

#include "ledger.hpp"
#include "process.hpp"
#include "services/hub/driver/rounds.hpp"

namespace hyps::sim {

class HubProcess final : public Process {
 public:
  HubProcess(World& world, Network& network, Ledger& ledger, hub::Config config);

  // Dies in the middle of its work: before the n-th effect, write or message from now (nothing: it
  // does not).
  void crash_at_effect(std::optional<int> n) { effects_to_live_ = n; }
  // Limits its processor: other messages wait while it handles an image.
  void set_cost_of_image(Milliseconds cost) { image_cost_ = cost; }
  // REQUIRES: alive().
  [[nodiscard]] const hub::State& state() const;

 private:
  struct Death {};  // thrown where it ends
  class Disk;
  class Outlet;
  class Session;
  class Witness;
  struct Life;

  void on_start() override;
  void on_crash() override;
  void on_tick() override;
  hub::Rounds::Ports ports(Life& life);
  void connect();
  void begin_session();
  void receive(bus::Message message);
  // What it does may be the last it does.
  template <typename Work>
  void run(Work work);
  void end_round();
  void report(const hub::InvariantViolation& violation);
  void lose_recent_checkpoints();
  void change_leader();
  void may_die();

  Ledger& ledger_;
  const hub::Config config_;
  std::shared_ptr<Life> life_;
  std::optional<int> effects_to_live_;
  Milliseconds image_cost_{0};
  Milliseconds busy_until_{0};
  const std::size_t small_tensor_bytes_;
};

}  // namespace hyps::sim
