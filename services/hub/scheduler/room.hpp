// Room: how many tasks a worker may have at a time.
#pragma once

#include <cstddef>
#include <cstdint>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// How many tasks of the partition the worker may compute in one go.
inline constexpr std::int64_t kMostBatch = 64;  // whatever a worker says
std::int64_t batch_of(const Worker& worker, const partition::Partition& partition);
// How many tasks it may ever have at a time: worker_credits batches.
std::int64_t most_credits_of(const State& s, const Worker& worker);
// Beyond worker_credits tasks only while the inputs and outputs of those it has take less than this
// part of its memory: they are held besides the partitions.
inline constexpr std::int64_t kBatchShare = 8;
// And a second task at all only where both take no more than this part of it: what a worker holds
// beyond that it does not accept.
inline constexpr std::int64_t kHeldShare = 4;
// Whether it may have this task besides what it has, and is about to have (relays.hpp).
bool has_credit(const State& s, const Worker& worker, const Job& job, std::size_t index);

}  // namespace hyps::hub
