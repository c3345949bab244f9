// Brings a store of an earlier release into the present format (README.md, "Formats").
#pragma once

#include "common/cluster/store/store.hpp"

namespace hyps::hub {

// A crash meanwhile loses nothing, and the next call continues. A damaged record is left as it is.
// Errors: unsupported (the store has a format that this program does not know); io.
Status convert_store(store::Store& store);

}  // namespace hyps::hub
