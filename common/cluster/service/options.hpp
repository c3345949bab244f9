// Keys of the configuration that several services have, and what their defaults stand for.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::service {

void declare(runtime::Schema& schema, runtime::LogConfig& config);  // log_level, log_format
// "auto", "on" or "off"; see Compressor.
void declare_compression(runtime::Schema& schema, std::string* compression);
void declare_fallbacks(runtime::Schema& schema, runtime::BrokerConfig& broker);
Status check_id(const std::string& id);
std::string host_name();

}  // namespace hyps::service
