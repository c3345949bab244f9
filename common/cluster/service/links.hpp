// Links: a service's connections to the broker, sealed if its certificate and settings say so.
#pragma once

#include <memory>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/transport/bus.hpp"
#include "common/cluster/transport/pulse.hpp"

namespace hyps::service {

struct Links {
  std::unique_ptr<bus::Bus> bus;
  std::unique_ptr<bus::Pulse> pulse;  // of hubs and workers
};

// Makes the connection follow the leader of the control nodes. Errors: invalid (broker_fallbacks).
Status follow_leader(bus::MqttOptions& options, const runtime::BrokerConfig& broker);

// `service`: "hub", "worker", … Errors: invalid, where sealing is required and cannot be.
Result<Links> make_links(const std::string& service, const std::string& id,
                         const runtime::BrokerConfig& broker);

// A service's further connection, as a client of the hub: `client` is "manager/group", its address
// there. Errors: likewise.
Result<std::unique_ptr<bus::Bus>> make_client_bus(const bus::MqttOptions& options,
                                                  const std::string& client,
                                                  const runtime::BrokerConfig& broker);

}  // namespace hyps::service
