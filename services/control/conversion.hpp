// Converts between the store of a single hub and that of a control node (README.md, "Conversion").
#pragma once

#include "services/control/journal.hpp"
#include "services/control/membership.hpp"

namespace hyps::control {

// Commits a single hub's records to an empty journal, and copies its large values. The store stays
// valid for a single hub. Returns the batch that deletes what has been imported.
Result<store::Batch> import_records(store::Store& store, const PlacementOf& placement_of,
                                    Journal& journal);

// Writes the records under their own keys. A value that `read` reports as corrupt is left out.
using ValueReader = std::function<Result<Blob>(const std::string& key, const Digest& digest)>;
Status write_plain_records(const Records& records, store::Store& target, const ValueReader& read);
// Makes the store that of a single hub, in one atomic write.
Status remove_membership(store::Store& store);

// Deletes what an unfinished conversion has left in the store of a single hub.
Status discard_copies(store::Store& store);
Status discard_local_values(store::Store& store, const PlacementOf& placement_of);

}  // namespace hyps::control
