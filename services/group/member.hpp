// Member: a cluster's life as a worker of a larger one.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"
#include "services/group/standing.hpp"

namespace hyps::group {

struct MemberOptions {
  std::string id;                // as a worker there
  bool safe_zone = false;        // it may see pictures and answers
  runtime::BrokerConfig parent;  // its broker
  std::string manager;           // whose certificate and address are used here
  runtime::BrokerConfig own;
  std::filesystem::path cache_folder;
  std::uint64_t cache_bytes = 0;
  Standing::Times times;
};

// Until `stopped`. The error: the cache folder cannot be used.
Status be_a_worker(const MemberOptions& options, const std::atomic<bool>& stopped);

}  // namespace hyps::group
