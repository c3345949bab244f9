// What the main of every service does.
#pragma once

#include <functional>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::service {

struct Program {
  const char* name;  // "hyps-worker"
  std::function<void(runtime::Schema&)> declare;
  std::function<Status()> complete;  // the configuration, once it is read
  std::function<Status()> serve;
};

// The exit code: 2 for a wrong configuration, 1 for a service that could not do its work.
int run_program(int argc, char** argv, const Program& program);

// How its lines begin in the log, and the signals that stop it.
void prepare_process(const std::string& log_name, const runtime::LogConfig& log);

// With the will that its status topic needs. `service`: as in that topic; `connection`: one beside
// its first, "pulse".
bus::MqttOptions mqtt_options(const std::string& service, const std::string& id,
                              const runtime::BrokerConfig& broker,
                              const std::string& connection = {});
// Those of the same service's pulse.
bus::MqttOptions pulse_options(const std::string& service, const std::string& id,
                               const runtime::BrokerConfig& broker);

// With a certificate, the ID gets a prefix that the broker reserves for its holder.
std::string client_id(const runtime::BrokerConfig& broker, const std::string& id);

}  // namespace hyps::service
