// Keeps a slow disk from blocking the writing thread (README.md, "Slow disks").
#pragma once

#include <memory>

#include "common/base/time.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {

struct BufferLimits {
  Milliseconds wait{50};                       // How long write() waits for the disk.
  std::size_t bytes = std::size_t{32} << 20U;  // Large writes fail once the backlog has this size.
};

// Writes to `disk` on a separate thread. A write that the disk does not finish in time returns
// success and joins the backlog, where get() can read it. It is durable only after sync(), even if
// its batch asks for a sync. Only one thread may call write().
std::shared_ptr<Store> make_buffered_store(std::shared_ptr<Store> disk, BufferLimits limits = {});

}  // namespace hyps::store
