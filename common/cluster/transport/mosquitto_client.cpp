#include "common/cluster/transport/mosquitto_client.hpp"

#include <thread>

#include "common/cluster/transport/leader_tracker.hpp"
#include "common/cluster/transport/probe.hpp"

namespace hyps::bus {

Result<MosquittoClient> make_mosquitto_client(const MqttOptions& options, bool starts_clean,
                                              void* owner) {
  [[maybe_unused]] static const int initialised = mosquitto_lib_init();
  MosquittoClient client(mosquitto_new(options.client_id.c_str(), starts_clean, owner),
                         mosquitto_destroy);
  if (client == nullptr) return Error{ErrorKind::io, "out of memory"};
  mosquitto_threaded_set(client.get(), true);
  mosquitto_int_option(client.get(), MOSQ_OPT_PROTOCOL_VERSION, MQTT_PROTOCOL_V5);
  mosquitto_int_option(client.get(), MOSQ_OPT_TCP_NODELAY, 1);
  if (!options.username.empty())
    mosquitto_username_pw_set(client.get(), options.username.c_str(), options.password.c_str());
  const Tls& tls = options.tls;
  if (tls.authority.empty()) return client;
  const bool has_own = !tls.certificate.empty();
  // "Insecure" means only that the host's name is not checked (bus.hpp).
  if (mosquitto_tls_set(client.get(), tls.authority.c_str(), nullptr,
                        has_own ? tls.certificate.c_str() : nullptr,
                        has_own ? tls.key.c_str() : nullptr, nullptr) != MOSQ_ERR_SUCCESS ||
      mosquitto_tls_insecure_set(client.get(), true) != MOSQ_ERR_SUCCESS) {
    return invalid("cannot use the certificate " + tls.certificate);
  }
  return client;
}

Address broker_of(const MqttOptions& options) {
  return options.tracker ? options.tracker->broker() : Address{options.host, options.port};
}

void keep_connecting(const MqttOptions& options, const std::stop_token& stop,
                     const std::function<bool(const Address&, const std::string&)>& serve) {
  constexpr int kPortTimeoutMs = 500;
  constexpr std::chrono::milliseconds kPause{50};
  constexpr std::chrono::milliseconds kPauseAfterRefusal{500};
  for (bool uses_name = false; !stop.stop_requested();) {
    const Address broker = broker_of(options);
    const auto address = probe(broker.host, broker.port, kPortTimeoutMs);
    const bool is_refused = address && !serve(broker, uses_name ? broker.host : *address);
    // A TLS proxy may choose the broker by its name.
    if (is_refused) uses_name = !uses_name && !options.tls.authority.empty();
    if (!stop.stop_requested())
      std::this_thread::sleep_for(is_refused ? kPauseAfterRefusal : kPause);
  }
}

}  // namespace hyps::bus
