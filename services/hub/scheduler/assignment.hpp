// Shapes an assignment: which partitions it covers, which inputs it sends, and which outputs return
// (README.md, "Assignments").
#pragma once

#include "common/cluster/messaging/parcel.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Such a tensor travels in the packet of its message.
inline bool is_small(const cnn::Value& value) {
  return value.bytes() <= static_cast<std::int64_t>(bus::kSmallTensorBytes);
}

// Whether the plan's jobs run as one task, from which only the result returns.
bool can_fuse(const State& s, const PlanState& plan, bool may_use_accelerators = true);
inline bool should_fuse(const State& s, const PlanState& plan, const Job& job) {
  return !job.summary().keeps_outputs && can_fuse(s, plan, job.may_use_accelerators());
}

// The data of a stored input that can travel within a chained step, or null.
const Blob* find_enclosable(const Job& job, const cnn::Value& input);

// In a pipeline, an ingest that only reads the header goes with the first stage, so that the image
// is sent once. Returns that stage, or null for any other task.
const Task* stage_to_follow(const Task& task);

struct AssignedTask {
  std::size_t index = 0;
  Epoch epoch = 0;
  std::set<std::string> kept = {};  // Outputs that do not return.
  bool digests_only = false;        // Its other outputs return once its inputs are stored.
};
// Starts with `first`, which the worker has just been given, and adds the tasks that it should
// compute next from its own outputs.
std::vector<AssignedTask> plan_assignment(const State& s, const Task& first,
                                          const protocol::Route& route);

// Whether the worker probably has this input of the task: it has produced it, or has it for another
// task. If not, it replies with Lacking. Small inputs never count, because they cost no packet.
bool is_on_worker(const State& s, const Task& task, const Tensor& input, const Worker& worker);

// Whether a tile takes its neighbours' overlaps as inputs, computes them, or waits for them.
enum class Reuse { no, yes, wait };
Reuse choose_reuse(const State& s, const Task& task, const Worker& worker);

}  // namespace hyps::hub
