// Core: the hub's logic as a pure state machine. No MQTT, no disk, no clock, no thread.
//
// The caller hands in events in rounds: step() for each that has come, then settle(), for what
// follows from them together. It carries out all effects in order and answers each Persist and
// ReadRecord by a Persisted or RecordRead event, in that order too; but writes may be put off to
// the end of the round, to be done as one. Until they are answered it hands in only what
// overlaps().
#pragma once

#include <vector>

#include "services/hub/api/api.hpp"
#include "services/hub/dispatch/collector.hpp"
#include "services/hub/dispatch/dispatcher.hpp"
#include "services/hub/files/repair.hpp"
#include "services/hub/files/scrub.hpp"
#include "services/hub/jobs/input_streams.hpp"
#include "services/hub/jobs/outputs.hpp"
#include "services/hub/storage/restore.hpp"
#include "services/hub/verification/probation.hpp"
#include "services/hub/verification/spot_checker.hpp"
#include "services/hub/workers/workers.hpp"

namespace hyps::hub {

// The rules for jobs, from the lowest layer to the highest.
struct JobPath {
  State& state;
  JobStore store{state};
  Outbox outbox{state};
  Publisher publisher{state, store, outbox};
  Lifecycle lifecycle{state, store, publisher};
  Backlog backlog{state, store, lifecycle};
  Intake intake{state, store, publisher, lifecycle, backlog};
  InputStreams input_streams{state, intake};
  Migration migration{state, store, lifecycle};
  OutputServer outputs{state, lifecycle, intake};
  Delivery delivery{state, migration};
  Replicas replicas{state, lifecycle, delivery};
  Attempts attempts{state, store, lifecycle, delivery, replicas};
  SecondTries second_tries{state, lifecycle, migration, attempts};
  Reputations reputations{state};
  Voting voting{state, store, lifecycle, delivery, replicas, attempts, reputations};
  Checker checker{state, reputations};
  SpotChecker spot_checker{state, lifecycle, intake, reputations, checker};
  Probation probation{state, lifecycle, intake, reputations};
  Accelerators accelerators{state, lifecycle, intake, attempts};
  Membership membership{state, delivery, attempts};
  Dispatcher dispatcher{state, lifecycle, delivery, attempts, voting};
  Collector collector{state,    store,  publisher,    lifecycle,    delivery,
                      attempts, voting, accelerators, second_tries, checker};
};

// The constructor, step() and settle() throw InvariantViolation. The core is then unusable.
class Core {
 public:
  // `seed` makes job ids; it should differ at each start.
  Core(Config config, Restored restored, std::uint64_t seed, Now now);

  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  std::vector<Effect> step(const Event& event, Now now);
  std::vector<Effect> settle(Now now);
  // Whether the event may be handed in while writes are under way: those that many small jobs are
  // made of. All others wait until every write before them is answered.
  static bool overlaps(const Event& event);
  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const ClientRecords& client_records() const { return api_.records; }

 private:
  friend struct Handle;

  void tick();
  void deliver_notices();

  State state_;
  JobPath path_{state_};
  Api api_{state_, state_.io, {state_, state_.io, [this] { state_.due.status = true; }}};
  Scrubber scrubber_;
  FileRepair file_repair_;
  Digest defined_records_;  // The records from which the accelerators were last defined.
  bool has_connected_ = false;
  Milliseconds next_prune_{0};
  Milliseconds next_health_{0};
  Milliseconds next_check_{0};
};

}  // namespace hyps::hub
