#include "common/cluster/service/links.hpp"

#include <utility>

#include "common/cluster/messaging/sealed.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/service/program.hpp"
#include "common/cluster/transport/leader_tracker.hpp"

namespace hyps::service {

namespace {

bus::Role role_of(const std::string& service) {
  for (const bus::Role role : {bus::Role::worker, bus::Role::manager, bus::Role::voter}) {
    if (service == bus::service_of(role)) return role;
  }
  return bus::Role::hub;
}

// nullptr: nothing is sealed.
Result<std::shared_ptr<const seal::Credentials>> credentials_of(
    const runtime::BrokerConfig& broker) {
  const bool is_required = broker.sealing == "required";
  if (broker.sealing == "off" || (broker.certificate.empty() && !is_required)) {
    return std::shared_ptr<const seal::Credentials>();
  }
  const bus::Tls own = bus::tls_of({broker.authority, broker.certificate, broker.key});
  auto loaded = seal::Credentials::load({own.authority, own.certificate, own.key});
  if (loaded.ok() || is_required) return loaded;
  runtime::log_warn("seal.missing", {{"reason", loaded.error().message}});
  return std::shared_ptr<const seal::Credentials>();
}

}  // namespace

Status follow_leader(bus::MqttOptions& options, const runtime::BrokerConfig& broker) {
  const auto fallbacks = bus::parse_addresses(broker.fallbacks, options.port);
  if (!fallbacks) return fallbacks.error().about("broker_fallbacks");
  options.tracker =
      std::make_shared<bus::LeaderTracker>(options, *fallbacks, bus::control_nodes_folder());
  return {};
}

Result<Links> make_links(const std::string& service, const std::string& id,
                         const runtime::BrokerConfig& broker) {
  const bus::Role role = role_of(service);
  bus::MqttOptions options = mqtt_options(service, id, broker);
  // A manager or voter stays with the hub of its own control node.
  if (role == bus::Role::worker) HYPS_CHECK(follow_leader(options, broker));
  Links links{bus::make_mqtt_bus(options), nullptr};
  if (role == bus::Role::hub || role == bus::Role::worker) {
    bus::MqttOptions pulse = pulse_options(service, id, broker);
    pulse.tracker = options.tracker;
    links.pulse = bus::make_mqtt_pulse(std::move(pulse));
  }
  HYPS_TRY(const auto own, credentials_of(broker));
  if (own == nullptr) return links;
  const bool is_required = broker.sealing == "required";
  if (role == bus::Role::hub) {
    const auto side = std::make_shared<seal::HubSide>(own);
    return Links{bus::sealed(std::move(links.bus), side, options.report),
                 bus::sealed(std::move(links.pulse), side, options.report)};
  }
  const auto side = std::make_shared<seal::PeerSide>(own, is_required);
  links.bus = bus::sealed(std::move(links.bus), side, bus::Peer{role, id}, options.report);
  if (links.pulse) links.pulse = bus::sealed(std::move(links.pulse), side);
  return links;
}

Result<std::unique_ptr<bus::Bus>> make_client_bus(const bus::MqttOptions& options,
                                                  const std::string& client,
                                                  const runtime::BrokerConfig& broker) {
  auto bus = bus::make_mqtt_bus(options);
  HYPS_TRY(const auto own, credentials_of(broker));
  if (own == nullptr) return bus;
  auto side = std::make_shared<seal::PeerSide>(own, broker.sealing == "required");
  return bus::sealed(std::move(bus), std::move(side), {bus::Role::client, client}, options.report);
}

}  // namespace hyps::service
