// What a control node needs from the hub that it runs in.
#pragma once

#include <filesystem>
#include <string>

#include "services/control/access_sync.hpp"
#include "services/control/files.hpp"
#include "services/control/replicated_store.hpp"

namespace hyps::control {

struct Options {
  Peer self;  // It counts only when the node joins. An empty host is then found from the routes.
  std::filesystem::path folder;
  std::string join_secret;  // Nodes need the same one to join each other.
  PlacementOf placement_of;
  ReplicatedStore::Opener open_backup;
  std::int64_t disk_reserve_bytes = 0;  // With less free space, a hub refuses durable jobs.
  Milliseconds election_timeout{0};     // etcd's. It must exceed the longest sync of the disk.
  Milliseconds scrub_period{0};         // Between two checks of a follower's copies, or 0.
  AccessFiles access = {};
  std::string mirrored_prefix = {};  // Of the records that a follower's hub reads.
};

}  // namespace hyps::control
