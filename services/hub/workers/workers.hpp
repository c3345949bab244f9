// Workers: who is there, what each was told to hold, what it says it is doing.
#pragma once

#include "services/hub/tasks/attempts.hpp"

namespace hyps::hub {

class Membership : Rules {
 public:
  Membership(State& state, Delivery& delivery, Attempts& attempts)
      : Rules(state),
        workers_(state.workers),
        suspects_(state.suspects),
        delivery_(delivery),
        attempts_(attempts) {}

  void on_hello(const WorkerId& worker, const protocol::Hello& hello);
  void on_pace(const WorkerId& worker, const protocol::Pace& pace);
  void on_report(const WorkerId& worker, const protocol::Heartbeat& report);
  // One that came on the connection of heartbeats.
  void on_beat(const Beat& beat);
  void on_worker_status(const PeerStatus& status);
  void on_bus_connected_again();

  // On tick: those that say nothing.
  void lose_silent_workers();

  // Tells every worker whose work has changed all of its work.
  void assign_all();

 private:
  void assign(const Worker& worker);
  // Returns false if it is not from the process that is online.
  bool on_heartbeat(const WorkerId& worker, const protocol::Heartbeat& heartbeat);
  void set_offline(const Worker& worker, Loss loss, const std::string& why);
  void settle_previous_process(const Worker& worker, std::uint64_t incarnation);
  bool make_room();
  void compare_tasks(const Worker& worker, const protocol::Heartbeat& heartbeat);

  WorkerRegistry& workers_;
  SuspectTable& suspects_;
  Delivery& delivery_;
  Attempts& attempts_;
};

}  // namespace hyps::hub
