// The manager's configuration.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::manager {

struct Options {
  std::string id = "manager";
  std::string cache_dir;  // empty: hyps/<id> in the user's cache folder
  std::int64_t cache_bytes = std::int64_t{8} << 30U;
  std::string profiles_dir;  // empty: hyps/profiles in the user's cache folder
  std::int64_t settle_ms = 3000;
  runtime::LogConfig log;
  runtime::BrokerConfig broker;
  std::string parent_zone = "open";
  std::string parent_id;         // empty: the host's name
  runtime::BrokerConfig parent;  // of the cluster that this one is a worker of
};

void declare(runtime::Schema& schema, Options& options);
// Replaces what stands for "find out" and checks what a range cannot say.
Status complete(Options& options);

}  // namespace hyps::manager
