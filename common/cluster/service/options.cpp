#include "common/cluster/service/options.hpp"

#include <unistd.h>

#include <array>
#include <cstdlib>

#include "common/base/ids.hpp"

namespace hyps::service {

void declare(runtime::Schema& schema, runtime::LogConfig& config) {
  schema.choice("log_level", &config.level, {"debug", "info", "warn", "error"},
                "Minimum log level");
  schema.choice("log_format", &config.format, {"text", "json"},
                "Log format: key=value pairs, or one JSON object per line");
}

void declare_compression(runtime::Schema& schema, std::string* compression) {
  schema.choice("compression", compression, {"auto", "on", "off"},
                "Lossless compression of outgoing feature maps. auto compresses those that will be "
                "stored, and others when that saves time on the link");
}

void declare_fallbacks(runtime::Schema& schema, runtime::BrokerConfig& broker) {
  schema.list("broker_fallbacks", &broker.fallbacks,
              "HOST[:PORT] of the other control nodes' brokers. By default, they are learned from "
              "the cluster");
}

std::string host_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "worker";
  return name.data();
}

Status check_id(const std::string& id) {
  if (is_valid_name(id)) return {};
  return Error{ErrorKind::invalid,
               "id '" + id + "' is not a valid name: use 1 to 64 of A-Z a-z 0-9 . _ -"};
}

}  // namespace hyps::service
