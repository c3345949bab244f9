// State: everything that the core knows, divided among owners (README.md, "State").
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "common/base/random.hpp"
#include "services/hub/config.hpp"
#include "services/hub/state/allowance.hpp"
#include "services/hub/state/ballot_box.hpp"
#include "services/hub/state/file_store.hpp"
#include "services/hub/state/finished_jobs.hpp"
#include "services/hub/state/frame_load.hpp"
#include "services/hub/state/gateway_table.hpp"
#include "services/hub/state/io.hpp"
#include "services/hub/state/job_table.hpp"
#include "services/hub/state/model_catalog.hpp"
#include "services/hub/state/offer_table.hpp"
#include "services/hub/state/plan_table.hpp"
#include "services/hub/state/relay_table.hpp"
#include "services/hub/state/scale_out.hpp"
#include "services/hub/state/suspect_table.hpp"
#include "services/hub/state/tally.hpp"
#include "services/hub/state/worker_registry.hpp"

namespace hyps::hub {

// Tells higher layers about a job. The core delivers notices after each event.
struct Notice {
  enum class Kind {
    accepted,
    answered,  // Its result is being written.
    finished,
    spot_check_ended,
  };
  Kind kind;
  JobId job;
};

struct Managers {
  std::set<std::string> online;
  std::uint64_t snapshot_version = 0;
  Milliseconds next_snapshot{0};
};

struct Recomputation {  // See recompute.hpp.
  JobId job;            // Empty while the image is being read.
  Milliseconds last_used{0};
  bool is_finished = false;
  std::vector<std::function<void(const Result<const Job*>&)>> waiters;
};

struct State {
  State(Config configuration, std::uint64_t seed)
      : config(std::move(configuration)), random(seed) {}
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // Finds a finished or unfinished job.
  [[nodiscard]] const JobSummary* find_summary(const JobId& id) const {
    if (const Job* job = jobs.find(id)) return &job->summary;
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
  JobTable jobs;
  FinishedJobs finished;
  WorkerRegistry workers;
  ModelCatalog models;
  PlanTable plans;
  FileStore files;
  BallotBox ballots{random.next() >> 1U};
  RelayTable relays;
  SuspectTable suspects;
  ScaleOut crowds;
  OfferTable offers;
  FrameLoad frame_load;
  GatewayTable gateways;

  // Each of these is changed only by the rules that its comment names.
  Allowance allowance;                                 // jobs/accept
  std::map<std::string, std::string> retained_inputs;  // jobs/retained_inputs
  std::map<JobId, Recomputation> recomputations;       // jobs/recompute
  SpotChecks spot_checks;                              // verification/spot_*
  Managers managers;                                   // models/snapshots
  bus::Announcement control;                           // driver/core
};

}  // namespace hyps::hub
