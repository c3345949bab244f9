// Between managers and the hub.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/ids.hpp"
#include "common/cluster/protocol/fields.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

// A replicated partition has several, on different workers, each with an epoch of its own.
struct Route {
  PartitionName partition;
  WorkerId worker;
  Epoch epoch = 0;
  HYPS_FIELDS(Route, partition, worker, epoch)
};

struct BundleRef {
  PartitionName partition;
  std::vector<FileRef> files;
  HYPS_FIELDS(BundleRef, partition, files)
};

// A version of a model that has served. It is stored with the model, and is in no frame.
struct EarlierVersion {
  std::string revision;
  std::int64_t deployed_unix_ms = 0;
  std::string origin;
  ModelSpec spec;
  std::vector<FileRef> files;  // Only the version to which a rollback returns has any.
  bool operator==(const EarlierVersion&) const = default;
};

struct ModelRecord {
  ModelName name;
  std::vector<FileRef> files;
  ModelSpec spec = {};  // It is a copy of the file model.json.
  ModelState state = ModelState::none;
  std::string problem = {};  // why it waits or failed; what is missing
  PlanId plan = {};          // empty until there is one
  std::string plan_json = {};
  std::vector<BundleRef> bundles = {};
  std::vector<Route> routes = {};
  ModelWait waits_for = ModelWait::nothing;
  // The frame omits the rest, because only the hub needs them.
  std::string origin = {};           // As in Deploy.
  std::string former_revision = {};  // A converted model keeps it, because saved results name it.
  std::int64_t deployed_unix_ms = 0;
  std::vector<EarlierVersion> earlier = {};  // The latest comes first.
  std::string plan_revision = {};  // A plan's record names the revision that it was made for.
  HYPS_FIELDS(ModelRecord, name, files, spec, ByName(state), problem, plan, plan_json, bundles,
              routes, ByName(waits_for))
};

struct WorkerState {
  WorkerInfo info;
  bool online = false;
  bool known = true;  // false: the hub has come up and heard neither it nor its last will since
  bool quarantined = false;  // proven to lie: it may compute in the shadow of others only
  bool draining = false;
  bool refused = false;  // It has come back with another protocol version.
  Pace pace = {};
  Condition condition = {};
  HYPS_FIELDS(WorkerState, info, online, known, quarantined, draining, refused, pace, condition)
};

// A partition whose tasks take much longer than they did: a second worker would be of use.
struct LatePartition {
  PlanId plan;
  PartitionName partition;
  HYPS_FIELDS(LatePartition, plan, partition)
};

// A manager or a voter sends it at each connect, and repeats it in case it was lost. A manager gets
// a Snapshot. A voter gets every open Ballot, unless it only repeats itself.
struct ServiceHello {
  std::string id;
  bool again = false;
  HYPS_FIELDS(ServiceHello, id, again)
};
// The worker is to hold the plan's whole layers too, because images come from its sources.
struct SourceWorker {
  PlanId plan;
  WorkerId worker;
  HYPS_FIELDS(SourceWorker, plan, worker)
};
// How fast a worker has been with one model.
struct ModelPace {
  WorkerId worker;
  double gflops = 0;  // of all its cores, while no other program needs them
  HYPS_FIELDS(ModelPace, worker, gflops)
};
// The time that a worker takes for a range of the network's nodes, without other load.
struct StepTime {
  WorkerId worker;
  bool decodes = false;  // The time includes decoding the image.
  std::uint32_t first_node = 0;
  std::uint32_t end_node = 0;
  double seconds = 0;
  HYPS_FIELDS(StepTime, worker, decodes, first_node, end_node, seconds)
};
struct MapRatio {
  std::string tensor;
  double ratio = 1;  // The compressed size over the full size.
  HYPS_FIELDS(MapRatio, tensor, ratio)
};
// It has no steps until the model's present plan has finished enough jobs.
struct ObservedCosts {
  std::uint64_t structure = 0;  // See partition::structure_digest_of.
  std::vector<StepTime> steps;
  std::vector<MapRatio> maps;
  HYPS_FIELDS(ObservedCosts, structure, steps, maps)
};

// What the hub has observed of a model since it started.
struct ModelReport {
  ModelName model;
  bool is_streaming = false;        // Its load calls for a throughput plan.
  std::uint64_t picture_bytes = 0;  // The size of its recent images, or 0.
  std::vector<ModelPace> paces = {};
  ObservedCosts costs = {};
  std::vector<WorkerId> avoided = {};  // They cannot load it, or keep failing at it.
  HYPS_FIELDS(ModelReport, model, is_streaming, picture_bytes, paces, costs, avoided)
};

// The hub's own resources. The rates are in bytes per second, and 0 means unknown.
struct HubInfo {
  double link_rate = 0;
  double disk_rate = 0;
  std::string machine = {};
  double cores = 0;
  HYPS_FIELDS(HubInfo, link_rate, disk_rate, machine, cores)
};

// Everything that a manager has to know. The hub sends it whole, after ServiceHello and after each
// change of a worker or model. Its version rises.
struct Snapshot {
  std::uint64_t version = 0;
  std::vector<WorkerState> workers;
  std::vector<ModelRecord> models;
  std::vector<LatePartition> late = {};
  std::vector<PlanId> damaged = {};  // Files of their bundles are gone, and must be made again.
  std::vector<SourceWorker> source_workers = {};
  std::vector<ModelReport> reports = {};
  HubInfo hub = {};
  HYPS_FIELDS(Snapshot, version, workers, models, late, damaged, source_workers, reports, hub)
};

// A plan with its bundles (whose files are in the store already). The hub refuses it if the model's
// files are not `model_files` any more.
struct SetPlan {
  ModelName model;
  std::vector<FileRef> model_files;
  std::string plan_json;
  std::vector<BundleRef> bundles;
  HYPS_FIELDS(SetPlan, model, model_files, plan_json, bundles)
};
// All routes of a plan; each carries its epoch, which must rise where the worker changes.
struct SetRoutes {
  PlanId plan;
  std::vector<Route> routes;
  std::string problem;  // what is missing for the rest; empty: complete
  HYPS_FIELDS(SetRoutes, plan, routes, problem)
};
// The model cannot be planned. It has failed for good if it waits for nothing.
struct ModelFailed {
  ModelName model;
  std::vector<FileRef> model_files;
  ModelWait waits_for = ModelWait::nothing;
  std::string problem;
  HYPS_FIELDS(ModelFailed, model, model_files, ByName(waits_for), problem)
};

}  // namespace hyps::protocol
