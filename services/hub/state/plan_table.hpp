// PlanTable: the plans that models and jobs use, with their routes and measurements.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/plan/planning/observed.hpp"
#include "common/plan/planning/policy.hpp"
#include "services/hub/state/cost_model.hpp"
#include "services/hub/state/load_meter.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

using PartitionKey = std::pair<PlanId, PartitionName>;

// How a large feature map last travelled. `hyps describe model` shows which ones are compressed.
struct Traffic {
  WorkerId worker;
  std::uint64_t bytes = 0;
  std::uint64_t wire_bytes = 0;
};
enum class Way : std::uint8_t { result, input };

// A plan in use: of a model, or of a job that began with it.
struct PlanState {
  // The numbered tasks of a region partition are appended to plan.partitions. They share its
  // routes, costs and counts.
  struct Fanout {
    std::size_t region = 0;  // The declared partition, which never runs itself.
    std::size_t first = 0;   // Its task 0.
    // The partition after it, with the inputs that it has for each number of regions.
    std::vector<partition::Partition> joins;
  };

  PlanId id;
  ModelName model;
  std::string revision;  // The model's revision, which its jobs' results name.
  std::string json;
  partition::Plan plan;
  planning::Policy policy;
  bool any_zone = false;  // See protocol::ModelSpec.
  std::vector<protocol::BundleRef> bundles;
  std::map<PartitionName, std::vector<protocol::Route>> routes;  // the first is asked first
  std::map<std::string, std::size_t> producer;                   // tensor → partition
  std::vector<std::size_t> order;  // The partitions' indices, in the order of dispatch.
  std::map<std::size_t, partition::Partition> reusing;  // Tiles as they run with their overlaps.
  std::vector<std::int64_t> runs;                       // by partition, since the hub started
  std::map<std::pair<std::size_t, WorkerId>, std::int64_t> own_runs;  // Votes count too.
  CostModel costs;
  LoadMeter load;
  // The index of the fused task, if the plan has one. It is appended to plan.partitions, and has a
  // route to every worker that holds all its stages. Neither is stored or shown to a peer.
  // A cut network has one too, "ingest+report", which only accelerators can run. A plan with
  // regions has none.
  std::optional<std::size_t> fused;
  // To the fused task and to region partitions. Managers know nothing of them.
  std::vector<protocol::Route> accelerator_routes;
  // For the partitions that have any, `routes` followed by those.
  std::map<PartitionName, std::vector<protocol::Route>> joined_routes;
  std::vector<Fanout> fanouts;  // One for each region partition.
  std::map<std::tuple<PartitionName, std::string, Way>, Traffic> traffic;
  std::map<std::pair<std::size_t, WorkerId>, planning::StepTimer> timers;  // By partition index.
  // An old plan's: since when a partition has no worker that is there (jobs/migration.hpp).
  std::optional<Milliseconds> stands_since;
  std::optional<Milliseconds> routed_since;  // a successor's: every partition has a worker

  // The partitions of the plan as it was deployed.
  [[nodiscard]] std::span<const partition::Partition> declared() const {
    return std::span(plan.partitions).first(fused ? *fused : fanouts.front().first);
  }
  // Whether one CPU worker can run the fused task.
  [[nodiscard]] bool is_uncut() const { return policy.shape == planning::Policy::Shape::uncut; }
  [[nodiscard]] bool has_regions() const { return !fanouts.empty(); }
  // The fanout of a region partition or of one of its numbered tasks, or null.
  [[nodiscard]] const Fanout* fanout_of(std::size_t index) const;
  // Maps a numbered task to its partition, and any other index to itself.
  [[nodiscard]] std::size_t declared_index(std::size_t index) const {
    const Fanout* fanout = fanout_of(index);
    return fanout == nullptr ? index : fanout->region;
  }
  [[nodiscard]] const std::vector<protocol::Route>& routes_of(const PartitionName& name) const;
  void set_routes(const std::vector<protocol::Route>& all);
  void join_routes();
};

// The name without the number of a numbered task.
PartitionName declared_name(const PartitionName& task);

// The tensor as a partition of the plan produces it, or null.
const cnn::Value* find_output(const PlanState& plan, const std::string& tensor);
// The partition's index in the plan.
std::optional<std::size_t> index_of(const PlanState& plan, const PartitionName& partition);
// nullptr: none.
const protocol::Route* route_to(const PlanState& plan, const PartitionName& partition,
                                const WorkerId& worker);
Result<PlanState> make_plan_state(const protocol::ModelRecord& record);
protocol::ModelRecord to_record(const PlanState& plan);
bool has_tensor(const std::vector<cnn::Value>& values, const std::string& tensor);

// A plan keeps its address until it is removed, so jobs may point to it.
class PlanTable : public Table<PlanId, PlanState> {
 public:
  void put(PlanState plan) { rows_[plan.id] = std::move(plan); }
  void remove(const PlanId& id) { rows_.erase(id); }
  void set_routes(const PlanId& id, const std::vector<protocol::Route>& routes) {
    rows_.at(id).set_routes(routes);
  }
  void set_accelerator_routes(const PlanId& id, std::vector<protocol::Route> routes) {
    rows_.at(id).accelerator_routes = std::move(routes);
    rows_.at(id).join_routes();
  }
  void set_replication(const PlanId& id, std::size_t index, const partition::Replication& wanted);
  void note_stalled(const PlanId& id, bool is_stalled, Milliseconds now);
  // Returns how long the plan has had all its routes.
  Milliseconds note_routed(const PlanId& id, Milliseconds now);

  CostModel& costs(const PlanId& id) { return rows_.at(id).costs; }
  LoadMeter& load(const PlanId& id) { return rows_.at(id).load; }
  void count_run(const PlanId& id, std::size_t index) {
    PlanState& plan = rows_.at(id);
    ++plan.runs[plan.declared_index(index)];
  }
  void count_own_run(const protocol::TaskKey& task, const WorkerId& worker);
  planning::StepTimer& timer(const PlanId& id, std::size_t index, const WorkerId& worker) {
    return rows_.at(id).timers[{index, worker}];
  }
  void note_traffic(const protocol::TaskKey& task, const std::string& tensor, Way way,
                    const Traffic& traffic);
};

}  // namespace hyps::hub
