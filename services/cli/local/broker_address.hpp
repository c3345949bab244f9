// Which broker is meant, and what the environment says of it.
#pragma once

#include <string>
#include <vector>

#include "common/base/child_process.hpp"
#include "common/base/result.hpp"
#include "common/cluster/transport/announcement.hpp"

namespace hyps::cli {

struct BrokerAddress {
  std::string host;
  int port = 1883;
  bool has_tls = false;                      // "mqtts://HOST:PORT"
  std::vector<bus::Address> fallbacks = {};  // Further addresses after commas.
  bool operator==(const BrokerAddress&) const = default;
};
// See README.md, "Which cluster".
Result<BrokerAddress> find_broker(const std::string& given);
// Whether this is the package's program, on a machine where nothing names a broker.
bool needs_init(const std::string& given);

}  // namespace hyps::cli
