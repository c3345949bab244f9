// Files of models and bundles, in parts, by content. Never whole in memory.
#pragma once

#include <vector>

#include "services/hub/state/state.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::hub {

void on_part_put(State& s, const Peer& peer, const protocol::PartPut& put);
void on_part_get(State& s, const Peer& peer, const protocol::PartGet& get);

// Its record and parts. What refers to it waits until it is uploaded again.
void delete_file(State& s, const Digest& digest);
// Deletes those of `candidates` that no model or plan refers to.
void collect_files(State& s, const std::vector<protocol::FileRef>& candidates);
// Uploads that nothing came to refer to in time.
void expire_files(State& s);
void restore_files(State& s, const Restored& restored);

}  // namespace hyps::hub
