// WorkerRegistry: every known worker, with its membership, load, telemetry and reputation.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/voting/reputation.hpp"
#include "services/hub/state/worker.hpp"

namespace hyps::hub {

// Unless a method says otherwise, the worker must be known.
class WorkerRegistry : public Table<WorkerId, Worker> {
 public:
  using Reputations = std::map<WorkerId, voting::Reputation>;
  static constexpr std::size_t kMaxText = 200;       // Of any text that a worker sends.
  static constexpr std::size_t kMaxListed = 10'000;  // Of any list.

  // The workers that hold partitions. Managers and the list of workers see only these.
  [[nodiscard]] std::vector<std::reference_wrapper<const Worker>> devices() const;

  // Membership. A worker is online from its Hello until it is found to be gone.
  void restore(Worker worker);
  // Adds the worker if it is new, and forgets what its previous process has reported.
  const Worker& set_online(const protocol::WorkerInfo& info, Milliseconds now);
  void set_offline(const WorkerId& id);
  void remove(const WorkerId& id) { rows_.erase(id); }
  void set_draining(const WorkerId& id, bool drains) { rows_.at(id).draining = drains; }
  void assign(const WorkerId& id, protocol::Assign work, std::set<PartitionKey> reserves) {
    rows_.at(id).reserves = std::move(reserves);
    rows_.at(id).assigned = std::move(work);
  }
  // Accepts any message of any sender.

  // Failure detection.
  void take_heartbeat(const WorkerId& id, const protocol::Heartbeat& heartbeat, Milliseconds now);
  void set_problems(const WorkerId& id, std::vector<protocol::WorkerProblem> problems,
                    const PlanTable& plans);
  // Returns false if the fault is known already.
  bool add_weight_fault(const WorkerId& id, std::uint64_t number, Milliseconds now);
  Detector& detector(const WorkerId& id) { return rows_.at(id).detector; }
  // Time during which the hub did not run does not count as silence.
  void tick(Milliseconds now);

  // Tasks. The methods with a task accept an unknown worker.
  Credits& credits(const WorkerId& id) { return rows_.at(id).credits; }
  void release_credit(const WorkerId& id, const protocol::TaskKey& task);
  // Returns whether the task was still queued or late, so that its time is a new sample.
  bool note_computed(const WorkerId& id, const protocol::TaskKey& task, double compute_ms,
                     Milliseconds now);
  void note_slow(const WorkerId& id, Milliseconds now) { rows_.at(id).slow_at = now; }
  void note_stored(const WorkerId& id, std::int64_t compute_us);
  // The worker ranks last until it reports this task, which it completes even if the result is no
  // longer needed. The reported time tells a slow processor from a stalled link.
  void mark_straggler(const WorkerId& id, const protocol::TaskKey& task);
  // Whether the worker owes a vote that can no longer change the outcome.
  void set_vote_late(const WorkerId& id, const protocol::TaskKey& task, bool is_late);
  void note_missing(const WorkerId& id, const Digest& file) { rows_.at(id).lacks.insert(file); }
  void forget_missing(const Digest& file);

  // Telemetry.
  void set_pace(const WorkerId& id, protocol::Pace pace);
  void set_condition(const WorkerId& id, const protocol::Condition& condition);
  void set_sources(const WorkerId& id, const std::vector<std::string>& sources);
  bus::StreamRate& sending(const WorkerId& id) { return rows_.at(id).sending; }
  planning::ModelSpeed& speed(const WorkerId& id, const ModelName& model) {
    return rows_.at(id).model_speeds[model];
  }
  void forget_model(const ModelName& model);
  // The cores of the worker's machine, less those that its online workers, or only the busy ones,
  // may use. It is infinite if the machine is unknown.
  [[nodiscard]] double spare_cores(const Worker& worker, bool only_busy = false) const;

  // Reputations outlive workers, so these accept any name.
  [[nodiscard]] const Reputations& reputations() const { return reputations_; }
  [[nodiscard]] const voting::Reputation& reputation(const WorkerId& id) const;
  [[nodiscard]] bool is_quarantined(const WorkerId& id) const { return reputation(id).quarantined; }
  void restore(Reputations reputations) { reputations_ = std::move(reputations); }
  // Returns whether the worker has entered or left quarantine.
  bool judge(const WorkerId& id, bool agreed);
  void set_reputation(const WorkerId& id, const voting::Reputation& value) {
    reputations_[id] = value;
  }
  void forget_reputation(const WorkerId& id) { reputations_.erase(id); }
  std::set<WorkerId> take_newly_quarantined() { return std::exchange(newly_quarantined_, {}); }

 private:
  Reputations reputations_;
  std::set<WorkerId> newly_quarantined_;
  std::optional<Milliseconds> last_tick_;
};

}  // namespace hyps::hub
