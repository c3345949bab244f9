// Which broker is meant, and what the environment says of it.
#pragma once

#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

struct BrokerAddress {
  std::string host;
  int port = 1883;
  bool has_tls = false;  // "mqtts://HOST:PORT"
  bool operator==(const BrokerAddress&) const = default;
};
// See README.md, "Which cluster".
Result<BrokerAddress> find_broker(const std::string& given);

std::string environment(const char* name);  // empty: not set

}  // namespace hyps::cli
