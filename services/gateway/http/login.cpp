#include "services/gateway/http/login.hpp"

#include "common/cluster/security/certs.hpp"
#include "common/cluster/service/links.hpp"

namespace hyps::gateway {
namespace {

Result<std::unique_ptr<client::Client>> connect_user(const runtime::BrokerConfig& broker,
                                                     const Texts& watched) {
  client::Client::Options link;
  link.mqtt.host = broker.host;
  link.mqtt.port = static_cast<int>(broker.port);
  link.mqtt.client_id = "hyps-cli-" + client::random_name();
  link.mqtt.username = link.user = broker.username;
  link.mqtt.password = broker.password;
  link.mqtt.report = [](auto&&...) {};
  link.watched = watched;
  if (broker.certificate.empty()) {
    HYPS_CHECK(service::follow_leader(link.mqtt, broker));
  } else {  // A session already knows the leader.
    HYPS_TRY(link.user, certs::name_in(broker.certificate));
    link.mqtt.tls = bus::tls_of({{}, broker.certificate, {}});
  }
  link.make_bus = [&](const bus::MqttOptions& mqtt, const bus::Peer& self) {
    return service::make_client_bus(mqtt, self.id, broker);
  };
  HYPS_TRY(auto client, client::Client::start(std::move(link)));
  // Waiting also after a refusal slows down the guessing of passwords.
  if (const Status connected = client->wait_for_broker(Milliseconds(5000)); !connected) {
    return Error{ErrorKind::disconnected, client->obstacle() == bus::Obstacle::login
                                              ? "the broker refuses this user name or password"
                                              : "the broker is offline; see `hyps get status`"};
  }
  return client;
}

}  // namespace

Error not_an_operator() {
  return {ErrorKind::unsupported, "this user may not change the cluster; log in as an operator"};
}

Status check_operator(const runtime::BrokerConfig& broker) {
  HYPS_TRY(const auto client, connect_user(broker, {}));
  const auto reply = client->request(protocol::Query{0, "models", {}});
  if (reply) return {};
  if (!client::is_refusal(reply.error())) return reply.error();
  return not_an_operator();
}

Result<std::string> request_as(const runtime::BrokerConfig& broker,
                               const protocol::Message& message) {
  HYPS_TRY(const auto client, connect_user(broker, {}));
  HYPS_TRY(const Json reply, client->request(message));
  return dump(reply);
}

Result<std::string> change_camera(const runtime::BrokerConfig& broker, const CameraChange& change) {
  HYPS_TRY(const auto client, connect_user(broker, {}));
  HYPS_TRY(const auto report, change({*client, std::bind_front(connect_user, broker)}));
  return report.summary + "\n" + report.notes;
}

}  // namespace hyps::gateway
