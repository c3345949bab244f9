// The hub's store as its configuration wants it.
#pragma once

#include <atomic>
#include <memory>

#include "common/cluster/store/store.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

// On a full disk it says so, and waits until there is room. nullptr: stopped meanwhile. Errors: the
// key file has no key, or that of another store; what store::open_rocksdb says.
Result<std::shared_ptr<store::Store>> open_store(const Config& config,
                                                 const std::atomic<bool>& stopped);

// Empty without store_key_file.
Result<std::string> read_store_key(const Config& config);

}  // namespace hyps::hub
