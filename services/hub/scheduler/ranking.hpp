// Decides which worker gets a task, by expected finish time (README.md, "Ranking").
#pragma once

#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

inline double compute_ms(const State& s, const PlanState& plan, std::size_t index,
                         const Worker& worker) {
  const Accelerator* accelerator = lookup(s.accelerators, worker.info.id);
  return accelerator != nullptr && !abilities_of(worker).is_predictable
             ? accelerator->compute_ms
             : plan.costs.compute_ms(index, worker.device, s.now.steady);
}
inline double compute_ms(const State& s, const Task& task, const Worker& worker) {
  return compute_ms(s, task.plan(), task.index(), worker);
}
// The time in which the workers would compute a new job's partitions, without their transfers.
double cpu_latency_ms(const State& s, const PlanState& plan);
// The time to send the inputs that the worker has not computed itself.
double transfer_ms(const Task& task, const Worker& worker);
// Whether the attempt has run for `minimum`, and for `factor` times as long as expected.
bool is_overdue(const State& s, const Task& task, const Attempt& attempt, double factor,
                Milliseconds minimum);

struct Candidate {
  enum class Health : std::uint8_t { good, loading, straggling, failed };

  const protocol::Route* route = nullptr;
  Health health = Health::good;
  Milliseconds failed_at{0};
  double compute_ms = 0;
  double finish_ms = 0;  // From now: waiting or transfer, and then computing.
  bool is_idle = false;
  bool has_credit = false;
};

// Every worker that may run the partition, without regard to its queue.
std::vector<Candidate> assess_all(const State& s, const PlanState& plan, std::size_t index);
// Drops the workers that are worse than waiting for the best one.
void keep_worthwhile(std::vector<Candidate>& candidates, double max_slowdown);
// Drops the CPUs while an accelerator keeps up and is not slower. Returns whether it has.
bool rest_cpus(const State& s, std::vector<Candidate>& candidates);

// The workers that may run the task and do not have it yet, best first.
std::vector<Candidate> rank(const State& s, const Task& task);

// The worker that should get the task now, or nullptr if the task should wait.
const protocol::Route* choose_route(const State& s, const Task& task);

// Whether the worker that is about to compute the task's inputs should compute the task too.
bool is_best_to_continue(const State& s, const Task& task, const Worker& worker);

}  // namespace hyps::hub
