// What the manager's core is told and what it wants done.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/base/out_of_line.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/plan/planning/policy.hpp"

namespace hyps::manager {

using WorkNumber = std::uint64_t;  // of a preparation

// ---- events ---------------------------------------------------------------------------------

struct Connected {};  // to the broker
struct Disconnected {};
struct HubOnline {};  // a hub came up while we were connected
struct Received {
  protocol::Message message;
};
struct Prepared {  // and its bundles' files are in the hub
  WorkNumber work = 0;
  std::string plan_json;
  std::vector<protocol::BundleRef> bundles;
};
struct PrepareFailed {
  enum class Cause { model, workers, passing, running };  // the last: what runs is as good
  WorkNumber work = 0;
  Cause cause = Cause::model;
  std::string message;
};
// The shell sends this on every tick of a preparation.
struct Progress {
  // A preparation is queued while the builder of a cancelled one has not returned.
  enum class Phase : std::uint8_t { queued, fetching, building, uploading };
  WorkNumber work = 0;
  Phase phase = Phase::fetching;
  std::uint64_t done = 0;   // The bytes transferred, or the builder's CPU time in nanoseconds.
  std::uint64_t total = 0;  // The bytes to transfer, or 0.
};
struct Tick {};

struct Event : std::variant<Connected, Disconnected, HubOnline, Received, Prepared, PrepareFailed,
                            Progress, Tick> {
  HYPS_DECLARE_VARIANT(Event)
};

// ---- effects ----------------------------------------------------------------------------------

struct Publish {
  protocol::Message message;
};
struct Running {  // what answers now, if it does
  std::string plan_json;
  std::vector<protocol::Route> routes;
  bool has_more_devices = false;        // Workers have joined since the plan was made.
  std::string former_stream_json = {};  // The workers still have the files of this earlier plan.
};
struct PrepareModel {  // answered by Prepared or PrepareFailed
  WorkNumber work = 0;
  ModelName model;
  std::vector<protocol::FileRef> files;
  std::string wanted_plan_json;
  std::string wanted_objective;
  std::vector<planning::Device> devices;
  bool repairs = false;  // what is wanted is the plan that the hub has: its files are made again
  Running running;       // not empty: a plan is wanted only if it is clearly better than this one
  // These are the bundles of the plan that is being repaired or replaced.
  std::vector<protocol::BundleRef> were = {};
  protocol::ModelSpec spec = {};
  planning::Deployment deployment = {};
  bool expects_stream = false;  // The model has no stream now, but would adapt to one.
};
struct CancelPreparation {};
using Log = runtime::LogLine;

struct Effect : std::variant<Publish, PrepareModel, CancelPreparation, Log> {
  HYPS_DECLARE_VARIANT(Effect)
};
using Effects = std::vector<Effect>;

}  // namespace hyps::manager
