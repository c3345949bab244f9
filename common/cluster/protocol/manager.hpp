// Between managers and the hub.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/ids.hpp"
#include "common/cluster/protocol/capabilities.hpp"
#include "common/cluster/protocol/model_options.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

// A replicated partition has several, on different workers, each with an epoch of its own.
struct Route {
  PartitionName partition;
  WorkerId worker;
  Epoch epoch = 0;
  bool operator==(const Route&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(partition, worker, epoch);
  }
};

struct BundleRef {
  PartitionName partition;
  std::vector<FileRef> files;
  bool operator==(const BundleRef&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(partition, files);
  }
};

// Problems of models that wait; others are told as their managers find them.
inline constexpr const char* kWaitsForPlan = "waits for a manager to plan it";
inline constexpr const char* kWaitsForWorkers = "waits for workers";
// What begins so will not change before the workers do.
inline constexpr const char* kFitsNowhere = "it fits nowhere: ";

struct ModelRecord {
  ModelName name;
  std::vector<FileRef> files;
  std::string wanted_plan_json;  // from Deploy, as the next: empty: the manager plans
  std::string wanted_replication;
  std::string wanted_objective;
  ModelState state = ModelState::none;
  std::string problem;  // why it waits or failed; what is missing
  PlanId plan;          // empty until there is one
  std::string plan_json;
  std::vector<BundleRef> bundles;
  std::vector<Route> routes;
  ModelOptions options = {};  // Not in the frame; HubReport carries it to managers.
  bool operator==(const ModelRecord&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(name, files, wanted_plan_json, wanted_replication, wanted_objective, ByName(state), problem,
      plan, plan_json, bundles, routes);
  }
};

struct WorkerState {
  WorkerInfo info;
  bool online = false;
  bool known = true;  // false: the hub has come up and heard neither it nor its last will since
  bool quarantined = false;  // proven to lie: it may compute in the shadow of others only
  bool operator==(const WorkerState&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(info, online, known, quarantined);
  }
};

// A partition whose tasks take much longer than they did: a second worker would be of use.
struct LatePartition {
  PlanId plan;
  PartitionName partition;
  bool operator==(const LatePartition&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(plan, partition);
  }
};

struct ManagerHello {  // at each connect; answered by Snapshot
  std::string id;
  bool operator==(const ManagerHello&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(id);
  }
};
// Everything a manager has to know; sent at ManagerHello and, whole again, after each change of a
// worker or model. Its version rises.
struct Snapshot {
  std::uint64_t version = 0;
  std::vector<WorkerState> workers;
  std::vector<ModelRecord> models;
  std::vector<LatePartition> late = {};
  bool operator==(const Snapshot&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(version, workers, models, late);
  }
};
// Before each Snapshot: plans whose bundles' files are gone from the store; to be made again as
// they were, from the model's files.
struct Damaged {
  std::vector<PlanId> plans;
  bool operator==(const Damaged&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(plans);
  }
};
struct WorkerPace {
  WorkerId worker;
  Pace pace;
  bool operator==(const WorkerPace&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(worker, pace);
  }
};
// Before each Snapshot: of the workers that have told theirs.
struct Paces {
  std::vector<WorkerPace> workers;
  bool operator==(const Paces&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(workers);
  }
};
struct WorkerCondition {
  WorkerId worker;
  Condition condition;
  bool operator==(const WorkerCondition&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(worker, condition);
  }
};
// Before each Snapshot: of the workers whose is known.
struct Conditions {
  std::vector<WorkerCondition> workers;
  bool operator==(const Conditions&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(workers);
  }
};
struct SourceWorker {
  PlanId plan;
  WorkerId worker;
  bool operator==(const SourceWorker&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(plan, worker);
  }
};
// Before each Snapshot: workers that are to have a plan's whole layers too, since pictures come
// from sources of theirs.
struct SourceWorkers {
  std::vector<SourceWorker> workers;
  bool operator==(const SourceWorkers&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(workers);
  }
};
struct AvoidedWorker {
  ModelName model;
  WorkerId worker;
  bool operator==(const AvoidedWorker&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, worker);
  }
};
// Precedes a Snapshot if there are workers that cannot load a model, or keep failing at it.
struct AvoidedWorkers {
  std::vector<AvoidedWorker> workers;
  bool operator==(const AvoidedWorkers&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(workers);
  }
};
struct PictureSize {
  ModelName model;
  std::uint64_t bytes = 0;
  bool operator==(const PictureSize&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, bytes);
  }
};
// Before each Snapshot: how large what is sent to a model is lately, of those that were sent any.
struct PictureSizes {
  std::vector<PictureSize> models;
  bool operator==(const PictureSizes&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(models);
  }
};
struct ModelPace {
  ModelName model;
  WorkerId worker;
  double gflops = 0;  // of all its cores, while no other program needs them
  bool operator==(const ModelPace&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, worker, gflops);
  }
};
// Before each Snapshot: how fast workers were with the models that they computed.
struct ModelPaces {
  std::vector<ModelPace> paces;
  bool operator==(const ModelPaces&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(paces);
  }
};
// The time that a worker takes for a range of the network's nodes, without other load.
struct StepTime {
  WorkerId worker;
  bool decodes = false;  // The time includes decoding the image.
  std::uint32_t first_node = 0;
  std::uint32_t end_node = 0;
  double seconds = 0;
  bool operator==(const StepTime&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(worker, decodes, first_node, end_node, seconds);
  }
};
struct MapRatio {
  std::string tensor;
  double ratio = 1;  // The compressed size over the full size.
  bool operator==(const MapRatio&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(tensor, ratio);
  }
};
// Before each Snapshot, for each model whose present plan has finished enough jobs.
struct ObservedCosts {
  ModelName model;
  std::uint64_t structure = 0;  // See partition::structure_digest_of.
  std::vector<StepTime> steps;
  std::vector<MapRatio> maps;
  bool operator==(const ObservedCosts&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, structure, steps, maps);
  }
};
// Before each Snapshot: workers that are to hold nothing, though they are there.
struct Draining {
  std::vector<WorkerId> workers;
  bool operator==(const Draining&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(workers);
  }
};

struct ModelReport {
  std::string options;        // See encode_options.
  bool is_streaming = false;  // Its load calls for a throughput plan.
  bool operator==(const ModelReport&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(options, is_streaming);
  }
};

// Precedes the Snapshot of the same version.
struct HubReport {
  std::uint64_t version = 0;
  Capabilities capabilities;
  double link_rate = 0;             // In bytes per second; 0 if unknown.
  double disk_rate = 0;             // Likewise.
  std::vector<ModelReport> models;  // In the order of Snapshot::models.
  bool operator==(const HubReport&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(version, capabilities, link_rate, disk_rate, models);
  }
};

// A plan with its bundles (whose files are in the store already). The hub refuses it if the model's
// files are not `model_files` any more.
struct SetPlan {
  ModelName model;
  std::vector<FileRef> model_files;
  std::string plan_json;
  std::vector<BundleRef> bundles;
  bool operator==(const SetPlan&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, model_files, plan_json, bundles);
  }
};
// All routes of a plan; each carries its epoch, which must rise where the worker changes.
struct SetRoutes {
  PlanId plan;
  std::vector<Route> routes;
  std::string problem;  // what is missing for the rest; empty: complete
  bool operator==(const SetRoutes&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(plan, routes, problem);
  }
};
struct ModelFailed {  // it cannot be planned: why (state "failed"), or what it waits for
                      // ("waiting")
  ModelName model;
  std::vector<FileRef> model_files;
  bool permanent = true;
  std::string problem;
  bool operator==(const ModelFailed&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, model_files, permanent, problem);
  }
};

}  // namespace hyps::protocol
