#include "services/gateway/http/login.hpp"

#include "common/cluster/client/client.hpp"
#include "common/cluster/service/links.hpp"

namespace hyps::gateway {

Error not_an_operator() {
  return {ErrorKind::unsupported, "this user may not change the cluster; log in as an operator"};
}

Status check_operator(const runtime::BrokerConfig& broker) {
  constexpr Milliseconds kTimeout{10'000};  // Enough for the election of a leader.
  client::Client::Options link;
  link.mqtt.host = broker.host;
  link.mqtt.port = static_cast<int>(broker.port);
  link.mqtt.client_id = "hyps-cli-" + client::random_name();
  link.mqtt.username = link.user = broker.username;
  link.mqtt.password = broker.password;
  link.mqtt.report = [](auto&&...) {};
  HYPS_CHECK(service::follow_leader(link.mqtt, broker));
  link.make_bus = [](const bus::MqttOptions& mqtt, const bus::Peer&) {
    return bus::make_mqtt_bus(mqtt);
  };
  HYPS_TRY(const auto client, client::Client::start(std::move(link)));
  // Waiting also after a refusal slows down the guessing of passwords.
  if (const Status connected = client->wait_for_broker(kTimeout / 2); !connected) {
    return Error{ErrorKind::disconnected, client::is_login_refusal(connected.error().message)
                                              ? "the broker refuses this user name or password"
                                              : "the broker is offline; see `hyps get status`"};
  }
  const auto reply = client->request(protocol::Query{0, "models", {}}, kTimeout);
  if (reply) return {};
  if (!client::is_refusal(reply.error())) return reply.error();
  return not_an_operator();
}

}  // namespace hyps::gateway
