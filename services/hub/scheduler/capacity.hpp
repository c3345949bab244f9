// Flow control: how many tasks a worker may have, and how many jobs may run (README.md, "Credits").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// How many tasks of the partition the worker may compute together.
std::int64_t batch_of(const Worker& worker, const partition::Partition& partition);
// The most credits that the worker can ever hold, apart from those of small tasks.
std::int64_t max_credits(const State& s, const Worker& worker);
// Whether the worker computes more than worker_credits such tasks in worker_ahead_ms.
bool is_short(const State& s, const Task& task, const Worker& worker);
// How many small tasks the worker may have, or 0 if this task is not small.
std::size_t max_small_tasks(const State& s, const Task& task, const Worker& worker);
// Whether the worker may have this task beside those that it has or is about to get.
bool has_credit(const State& s, const Task& task, const Worker& worker);

// How many jobs of the plan may run, whatever the size of their feature maps.
std::int64_t max_running_jobs(const State& s, const PlanState& plan);
// Whether another job may start. Beyond `limit`, the feature maps must fit in bytes_in_flight.
bool may_start(const State& s, const PlanState& plan, std::int64_t running, std::int64_t limit);

// A job counts towards max_running_jobs() once or, if it has regions, once for each unfinished one.
std::int64_t weight_of(const Job& job);
// The weight of a job whose regions are not known yet.
std::int64_t initial_weight(const PlanState& plan);

// A job holds its result in memory until that is synced. Beyond this, no durable job starts.
inline constexpr std::size_t kMaxClosingBytes = 16U << 20U;
std::size_t memory_of_closing(const Job& job);

}  // namespace hyps::hub
