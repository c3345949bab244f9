// Planning: which plan for the devices that are there, and which partition on which device. Pure.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/ids.hpp"
#include "common/base/result.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::protocol {
struct ObservedCosts;
}

namespace hyps::planning {

struct Correction {
  double predicted_s = 0;
  double corrected_s = 0;
};

// What a device takes for some nodes of the graph that is planned.
struct Taken {
  double seconds = 0;
  double flops = 0;
};

// Feature map → what it comes to on a link that compresses it, of its size.
using MapParts = std::map<std::string, double>;
MapParts map_parts_of(const cnn::Graph& graph);

// All data passes through the hub. Rates are in bytes per second.
struct Hub {
  double link_rate = 0;      // 0: as fast as the median worker's link.
  double disk_rate = 0;      // 0: unknown, or the model writes nothing.
  std::string machine = {};  // As in Device.
  double cores = 0;          // 0: unknown.
};

struct Device {
  WorkerId id;
  std::int64_t memory_bytes = 0;  // budget for partitions
  int cores = 1;
  bool safe_zone = false;
  double gflops = 0;           // measured speed; 0: not known yet
  std::string machine = {};    // who has the same shares its cores; empty: it has one to itself
  double part_of_machine = 0;  // of its cores, that this device may use
  bool runs_regions = true;    // A nested cluster runs no windows, crops or networks that decode.
  bool quarantined = false;    // may hold replicas that do not count, and nothing else
  // Where it was profiled (common/plan/profile): [i] for the first i nodes. Empty: gflops tell.
  std::vector<Taken> taken = {};
  double model_speed = 1;  // of its speed, what it reaches with the model that is planned
  double slowdown = 1;     // so many times as long all takes, since other programs run there too
  // Of its link to the broker, in bytes per second; 0: not known, as `Link` says.
  double sending_rate = 0;
  double arriving_rate = 0;
  double round_trip_s = 0;
  // Of the model that is planned: empty, all whole; and what it is asked about, as it is sent.
  std::shared_ptr<const MapParts> map_parts = {};
  double picture_bytes = tuning::kUsualPicture;
  Hub hub = {};  // The same for all devices of a cluster.
  // What the model's jobs have cost, or null. It is the same for all devices.
  std::shared_ptr<const protocol::ObservedCosts> observed = {};
  // Running sums from zero, over decoding the image and then each node (observed.hpp).
  std::vector<Correction> corrections = {};
};

// What jobs have shown: how fast devices were with the model, in gflops. Of a device that has not
// computed it yet the others' part of their speeds is expected.
void take_model_speeds(const std::map<WorkerId, double>& gflops, std::vector<Device>& devices);

// What a partition of one image takes, in flops that take as long.
double work_of(const partition::Partition& part);

void take_map_parts(const cnn::Graph& graph, std::vector<Device>& devices);

// How one image is cut, where nobody wants it otherwise: by the fastest of these ways.
enum class Strategy {
  automatic,
  whole,      // as few V-partitions as memory allows
  stages,     // a V-partition a device
  hyps,       // at every split point of HyPS' Algorithm 1
  ftp_wst_s,  // a grid of 3x3 to 5x5 tiles that reuse their overlaps, as in DeepThings
  // In tiles, one a device (DeepThings). Of the first two whoever is idle takes what waits:
  ftp_steal_reuse,  // in groups of layers, between which tiles exchange their borders
  ftp_steal,        // in one group, whose borders are computed twice
  ftp_share,        // the same in even shares, fixed in advance
  modnn,            // each layer by itself, in even shares, fixed in advance
  // V-partitions that are cut for the devices that have them:
  runs,          // the best way, over all devices
  end_edge,      // the best way, over an end device and an edge device (Wang)
  device,        // all on the end device
  edge,          // all on the edge device
  neurosurgeon,  // the first layers on the end device, the others on the edge device
  dads,          // end and edge device, by a minimum cut
};
// "auto", "whole", … as they stand above, with '-' for '_'.
const std::vector<std::string>& strategy_names();
// REQUIRES: it is one of these.
Strategy strategy_named(const std::string& name);

// What a plan has to keep to. Kept as long as the workers that are named are there: when one goes,
// others take over what it had.
struct Wishes {
  std::map<std::string, WorkerId> pins;                  // layer → who has it
  std::vector<std::pair<WorkerId, WorkerId>> forbidden;  // who gives no feature map to whom
  WorkerId end;                             // of two tiers; empty: the slowest in the safe zone
  WorkerId edge;                            // empty: the fastest other one
  partition::Replication replication = {};  // The plan will be replicated in this way.

  [[nodiscard]] bool bind() const { return !pins.empty() || !forbidden.empty(); }
};

// Parses the values of --pin, --forbid and --tiers. Errors: invalid.
Result<Wishes> parse_wishes(const std::string& pins, const std::string& forbidden,
                            const std::string& tiers);

// A plan whose every partition fits the smallest device's budget if that is possible, else the next
// larger one's (so that as many devices as possible can stand in for each other; a budget that
// needs more than 16 slices of a layer is passed over while there is a larger one). For latency:
// by `strategy`. For throughput, if that is automatic: of several ways to cut it, one V-partition a
// device among them, the one whose placement has the least predicted interval. Where wishes bind,
// or the objective or strategy says who has what, partitions name their workers. Errors: invalid,
// naming what does not fit and what is missing. For latency and throughput, an automatic plan is
// never predicted to be slower than the uncut network.
Result<partition::Plan> plan_for(const cnn::Graph& graph, const std::string& model_name,
                                 const std::vector<Device>& devices,
                                 partition::Objective objective = partition::Objective::latency,
                                 Strategy strategy = Strategy::automatic,
                                 const Wishes& wishes = {});

// How much longer than the best way to share out whole layers a plan by `runs` can take at most;
// 0.05: by 5 %. 0 unless memory or wishes make the search too long. Errors: as plan_for.
Result<double> distance_of_runs(const cnn::Graph& graph, const std::vector<Device>& devices,
                                const Wishes& wishes = {});

struct Unplaced {
  PartitionName partition;
  std::string reason;  // "needs 103.2 MB in the safe zone; the largest free worker has 64.0 MB"
};

struct Placement {
  std::map<PartitionName, WorkerId> worker_of;
  std::vector<Unplaced> unplaced;
  // Further workers that share a partition's tasks (copies.hpp).
  std::map<PartitionName, std::vector<WorkerId>> copies = {};
};

// Deterministic. A partition that names its worker goes there. Others stay where `previous` has
// them if that device is still there (moving loses loaded weights). The rest go to a device with
// room, rather one without a slice of the same layer, so that the work (flops / speed; of a plan
// for throughput what is moved, too) is balanced, unless one image is answered clearly sooner
// otherwise; a device whose partitions exceed its budget together takes turns (loads one after
// another), which is used only when no device has room for it besides. A device never gets a
// partition above its whole budget, nor one for the safe zone outside of it, nor any while it is in
// quarantine. `held` is what other plans already use on each device.
Placement place(const partition::Plan& plan, const std::vector<Device>& devices,
                const std::map<PartitionName, WorkerId>& previous,
                const std::map<WorkerId, std::int64_t>& held);

struct Link {
  double bytes_per_second = 12.5e6;  // 100 Mbit/s; of devices whose own is not known
  double latency_s = 0.002;          // each hop through broker and hub, besides the way to them
};
// When each partition of one image is computed with nothing else running, each device computing one
// at a time, in the plan's order. Seconds from the image's arrival. Empty: one has no device.
struct Slot {
  PartitionName partition;
  WorkerId worker;
  double given_s = 0;    // the first bytes of its inputs are on their way
  double arrived_s = 0;  // the last ones are there
  double begin_s = 0;    // of computing
  double end_s = 0;
  double sent_s = 0;  // the hub has its results
};
std::vector<Slot> schedule_of(const partition::Plan& plan, const Placement& placement,
                              const std::vector<Device>& devices, const Link& link);
// How long that takes; infinite without a schedule.
double predict_latency_s(const partition::Plan& plan, const Placement& placement,
                         const std::vector<Device>& devices, const Link& link);

// How long each device would compute each partition, in the plan's order, with nothing else to do.
std::map<WorkerId, std::vector<double>> computing_s(const partition::Plan& plan,
                                                    const std::vector<Device>& devices);

// Predicted seconds between two results when there is always another image. The limit is the
// busiest device, or the hub's link, disk or processor.
double predict_interval_s(const partition::Plan& plan, const Placement& placement,
                          const std::vector<Device>& devices, const Link& link);

// By each objective; infinite if a partition has no device.
struct Forecast {
  double latency_s = 0;
  double interval_s = 0;
  double held_bytes = 0;   // by the device that holds most
  double moved_bytes = 0;  // what devices are sent for one image
  double devices = 0;      // that hold a partition

  [[nodiscard]] double by(partition::Objective objective) const;
};
Forecast forecast_of(const partition::Plan& plan, const Placement& placement,
                     const std::vector<Device>& devices, const Link& link);

}  // namespace hyps::planning
