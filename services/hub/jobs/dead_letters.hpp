// Failed jobs: kept with their input, to be looked at and tried once more.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Of what was stored for a failed job its input stays, for a superseded one nothing.
void delete_unkept(const Job& job, store::Batch& batch);
// What a finished job's feature maps take on disk.
std::int64_t kept_bytes(const Job& job);

void on_replay(State& s, const Peer& peer, const protocol::Replay& replay);

// The large feature maps that nothing can read once the job is done. Deleted early, most of them
// never leave RocksDB's write buffer, so they are written only once, to the log.
std::set<std::string> intermediates_of(const PlanState& plan, const Job& job);

}  // namespace hyps::hub
