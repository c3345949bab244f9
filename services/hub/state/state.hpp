// State: everything that the core knows, divided among owners (README.md, "State").
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "common/base/random.hpp"
#include "services/hub/config.hpp"
#include "services/hub/state/accelerator.hpp"
#include "services/hub/state/ballot_box.hpp"
#include "services/hub/state/checks.hpp"
#include "services/hub/state/file_store.hpp"
#include "services/hub/state/finished_jobs.hpp"
#include "services/hub/state/frame_load.hpp"
#include "services/hub/state/gateway_table.hpp"
#include "services/hub/state/health_table.hpp"
#include "services/hub/state/invariant.hpp"
#include "services/hub/state/io.hpp"
#include "services/hub/state/job_table.hpp"
#include "services/hub/state/manager_reports.hpp"
#include "services/hub/state/model_catalog.hpp"
#include "services/hub/state/offer_table.hpp"
#include "services/hub/state/plan_table.hpp"
#include "services/hub/state/scale_out.hpp"
#include "services/hub/state/services.hpp"
#include "services/hub/state/suspect_table.hpp"
#include "services/hub/state/tally.hpp"
#include "services/hub/state/worker_registry.hpp"

namespace hyps::hub {

// How the hub has lost a worker's process.
enum class Loss : std::uint8_t {
  crashed,    // Its connection has ended without a goodbye.
  restarted,  // A new process has registered while the old one counted as online.
  stopped,
  silent,
  replaced_unseen,  // It has restarted while the hub was down.
};

// Tells higher layers about a job or a worker. The core delivers notices after each event.
struct Notice {
  enum class Kind {
    accepted,
    answered,  // Its result is being written.
    finished,
    internal_job_ended,
    worker_lost,
    worker_wrong,  // In this job.
    weights_changed,
    task_lost,     // The job has lost this worker's attempt.
    refused,       // An image, which has no job.
    results_lost,  // For a subscriber.
  };
  Kind kind;
  JobId job;
  std::shared_ptr<const ImageResult> result = {};  // Once the job has succeeded.
  WorkerId worker = {};
  std::string what = {};  // What a wrong worker did, or why an image was refused.
  FailureCode code = FailureCode::none;
  Loss loss = Loss::crashed;
};

struct Managers {
  std::set<std::string> online;
  std::uint64_t snapshot_version = 0;
  Milliseconds next_snapshot{0};
  ModelNotes phases;
  ModelNotes refused_routes;
  ManagerTwins twins;
  bool shows_twins = false;
};

// What the brokers have reported, and what the outbox holds for their subscribers.
struct BrokerHealth {
  bool has_plugin = false;
  bool keeps_sessions = false;
  std::int64_t subscribers = 0;
  std::int64_t results_kept = 0;
  std::int64_t images_refused = 0;
  std::int64_t messages_dropped = 0;
  std::vector<std::string> overtaken = {};  // Subscribers whose oldest results were deleted.
  std::string spool_problem = {};
  std::string access = {};  // Whom its gate admits, or empty.
  bool operator==(const BrokerHealth&) const = default;
};

// The part of the outbox that subscribers still need. It is stored with each change.
struct OutboxExtent {
  std::int64_t trimmed = 0;  // They need no entry up to this number.
  std::int64_t latest = 0;
  std::int64_t overflowed = 0;  // The latest entry that was deleted although it was needed.
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  // Control nodes pack old entries. This many follow the number `packed`.
  std::int64_t packed = 0;
  std::int64_t loose = 0;
};

// What a quarantined worker holds in order to be tested.
struct TestedPartitions {
  PlanId plan;
  Job::Routes routes;
};

// A peer that speaks another version of the protocol.
struct RefusedPeer {
  int version = 0;
  Milliseconds heard_at{0};
};

struct State {
  State(Config configuration, std::uint64_t seed)
      : config(std::move(configuration)), random(seed) {}
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // Finds a finished or unfinished job.
  [[nodiscard]] const JobSummary* find_summary(const JobId& id) const {
    if (const Job* job = jobs.find(id)) return &job->summary();
    return finished.contains(id) ? &finished.at(id).summary : nullptr;
  }

  // How long a peer has been silent, without the time for which its messages wait for the hub.
  [[nodiscard]] Milliseconds silence_since(Milliseconds time) const {
    return now.steady - lag - time;
  }

  const Config config;
  Random random;
  Now now;
  Milliseconds lag{0};  // See driver/lag_probe.hpp.
  Due due;
  std::deque<Notice> notices;
  Tally tally;

  DiskSpace disk{config.disk_reserve_bytes};
  Io io{now, due, disk};
  TensorTable tensors;
  JobTable jobs{tensors};
  FinishedJobs finished;
  WorkerRegistry workers;
  ModelCatalog models;
  PlanTable plans;
  FileStore files;
  BallotBox ballots{random.next() >> 1U};
  SuspectTable suspects;
  HealthTable health{now, due, io};
  ScaleOut crowds;
  OfferTable offers;
  FrameLoad frame_load;
  GatewayTable gateways;
  Services services;

  // Each of these is changed only by the rules that its comment names.
  std::map<WorkerId, TestedPartitions> probations;  // verification/probation
  Checks checks;                                    // verification/checker
  std::set<JobId> doubted;  // verification/reputations; retention spares these jobs.
  SpotChecks spot_checks;   // verification/spot_checker
  std::map<WorkerId, Accelerator> accelerators;  // workers/accelerators
  std::map<Peer, RefusedPeer> refused;           // workers/refused_peers
  Managers managers;                             // models/snapshots
  bus::Announcement control;                     // driver/core
  SessionChanged session;                        // driver/core
  BrokerHealth broker;                           // jobs/outbox
  OutboxExtent outbox;                           // jobs/outbox
  std::vector<InvariantViolation> violations;    // driver/begin; they have restarted the hub.
};

// The base of the classes that hold the rules for jobs. They may read the whole state, emit effects
// and count, but change only the owners that they have as members.
class Rules {
 protected:
  explicit Rules(State& state)
      : s_(state), io_(state.io), due_(state.due), tally_(state.tally), notices_(state.notices) {}
  const State& s_;
  Io& io_;
  Due& due_;
  Tally& tally_;
  std::deque<Notice>& notices_;
};

}  // namespace hyps::hub
