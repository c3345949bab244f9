// How a client comes to its cluster, and who it is there.
#include "services/cli/cluster/client_connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>

#include "common/api/replies/codec.hpp"
#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/sealed.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/transport/leader_tracker.hpp"
#include "common/cluster/transport/probe.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/local/cluster_note.hpp"

namespace hyps::cli {

namespace {

constexpr Milliseconds kLookAgain{100};
constexpr int kProbeMs = 1000;
// The time for a hub on the default port to show itself, or for `hyps up` to write its address.
constexpr Milliseconds kWaitBeforeInit{2000};
// Replacing a leader takes at most 10 s with the default settings.
constexpr Milliseconds kWaitForElection{15'000};

// This user's, unless another one is said.
Result<std::string> own_certificate() {
  if (auto said = environment("HYPS_BROKER_CERTIFICATE"); !said.empty()) return said;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(certificates_folder(), error)) {
    const auto& path = entry.path();
    if (path.extension() == ".crt" && path.filename() != "ca.crt") return path.string();
  }
  // These are root's, on a machine that has joined and on a control node.
  for (const std::string& folder :
       {std::string(kJoinedOperator), std::string(kCertificates) + "/operator"}) {
    if (std::filesystem::exists(folder + "/operator.crt", error)) return folder + "/operator.crt";
  }
  return Error{ErrorKind::not_found,
               fmt::format("this broker asks for a certificate, and there is none in {}; "
                           "create one with `hyps certs issue` on the hub's machine",
                           certificates_folder().string())};
}

// Only operators may write to the hub where it can answer a greeting.
std::shared_ptr<seal::PeerSide> side_of(const bus::Tls& tls) {
  if (tls.certificate.empty()) return nullptr;
  auto own = seal::Credentials::load({tls.authority, tls.certificate, tls.key});
  if (!own.ok() || !seal::is_a("operator", (*own)->holder())) return nullptr;
  const bool is_required = environment("HYPS_BROKER_SEALING") == "required";
  return std::make_shared<seal::PeerSide>(std::move(*own), is_required);
}

// The end-to-end encryption, which only operators have.
using Sealing = std::shared_ptr<seal::PeerSide>;

Result<Client::Options> client_options(const BrokerAddress& broker) {
  Client::Options options;
  bus::MqttOptions& mqtt = options.mqtt;
  mqtt.host = broker.host;
  mqtt.port = broker.port;
  mqtt.client_id = "hyps-cli-" + random_name();
  options.user = mqtt.username = environment("HYPS_BROKER_USERNAME");
  mqtt.password = environment("HYPS_BROKER_PASSWORD");
  if (const auto file = environment("HYPS_BROKER_PASSWORD_FILE"); !file.empty()) {
    HYPS_TRY(const std::string text, read_text_file(file, 4096));
    mqtt.password = text.substr(0, text.find_first_of("\r\n"));
  }
  if (broker.has_tls && !mqtt.password.empty() && environment("HYPS_BROKER_CERTIFICATE").empty()) {
    mqtt.tls.authority = environment("HYPS_BROKER_AUTHORITY", certificates_folder() / "ca.crt");
  } else if (broker.has_tls) {
    HYPS_TRY(const std::string certificate, own_certificate());
    HYPS_TRY(options.user, certs::name_in(certificate));
    mqtt.tls = bus::tls_of({{}, certificate, {}});
  }
  mqtt.tracker =
      std::make_shared<bus::LeaderTracker>(mqtt, broker.fallbacks, bus::control_nodes_folder());
  return options;
}

std::unique_ptr<bus::Bus> make_bus(const Sealing& sealing, const bus::MqttOptions& settings,
                                   const bus::Peer& self) {
  auto plain = bus::make_mqtt_bus(settings);
  return sealing ? bus::sealed(std::move(plain), sealing, self, settings.report) : std::move(plain);
}

Error no_broker(const BrokerAddress& broker, bus::Obstacle obstacle, const std::string& reason,
                bool is_electing) {
  if (obstacle == bus::Obstacle::tls || obstacle == bus::Obstacle::not_leader) {
    return {ErrorKind::disconnected, reason};
  }
  if (obstacle == bus::Obstacle::login && broker.has_tls &&
      environment("HYPS_BROKER_USERNAME").empty()) {
    return {ErrorKind::disconnected,
            fmt::format("the MQTT broker at {}:{} refuses this certificate, which has been revoked "
                        "or has yet to reach that control node; get a new one with `hyps certs "
                        "issue` on the first machine",
                        broker.host, broker.port)};
  }
  if (obstacle == bus::Obstacle::login) {
    return {ErrorKind::disconnected,
            fmt::format("the MQTT broker at {}:{} refuses this user name or password; "
                        "set HYPS_BROKER_USERNAME and HYPS_BROKER_PASSWORD to what `sudo hyps "
                        "access` prints on the first machine",
                        broker.host, broker.port)};
  }
  if (is_electing) {
    return {ErrorKind::disconnected,
            "the control nodes have no leader yet; try again, and check their hubs' logs if this "
            "lasts"};
  }
  if (broker.has_tls && bus::probe(broker.host, broker.port, kProbeMs).ok()) {
    return {ErrorKind::disconnected, fmt::format("no hub answers at broker {}:{}{}{}", broker.host,
                                                 broker.port, reason.empty() ? "" : ": ", reason)};
  }
  return {ErrorKind::disconnected,
          fmt::format("no MQTT broker at {}:{}; is the cluster up? (hyps up, or --broker)",
                      broker.host, broker.port)};
}

Error not_initialized() {
  return {ErrorKind::disconnected,
          "this machine is not in a cluster yet; run `sudo hyps init` to start one, or `sudo hyps "
          "join HOST TOKEN` to join one. For another cluster, pass --broker"};
}

}  // namespace

Result<std::unique_ptr<Client>> connect_client(const Cli& cli, Milliseconds timeout,
                                               const std::vector<std::string>& watched) {
  const auto start = std::chrono::steady_clock::now();
  auto deadline = start + timeout;
  for (;;) {
    HYPS_TRY(const BrokerAddress broker, find_broker(cli.broker));
    HYPS_TRY(Client::Options options, client_options(broker));
    options.watched = watched;
    const auto tracker = options.mqtt.tracker;
    const Sealing sealing = side_of(options.mqtt.tls);
    options.make_bus = std::bind_front(make_bus, sealing);
    HYPS_TRY(auto client, Client::start(std::move(options)));
    // A `hyps up` that was begun just before says only now where its broker is.
    for (bool is_elsewhere = false; !is_elsewhere;) {
      const Status connected = client->wait_for_broker(kLookAgain);
      const std::string reason = connected ? "" : connected.error().message;
      const auto now = std::chrono::steady_clock::now();
      // Debian's own Mosquitto has the default port, so a connection does not prove a cluster.
      const bool has_no_cluster = needs_init(cli.broker) && !client->is_hub_online() &&
                                  environment("HYPS_BROKER_USERNAME").empty();
      const bool is_electing = tracker->expects_leader();
      // The longer deadline stays after the election, because connecting to its winner takes time.
      if (is_electing) deadline = std::max(deadline, start + kWaitForElection);
      const auto found = find_broker(cli.broker);
      is_elsewhere = found.ok() && *found != broker;
      if (has_no_cluster) {
        if (now - start >= std::min(timeout, kWaitBeforeInit)) return not_initialized();
        if (connected) std::this_thread::sleep_for(kLookAgain);
      } else if (connected) {
        if (!is_elsewhere) return client;
      } else if (sealing && sealing->awaits_hub()) {
        // The handshake is a request, so it gets as much time as any other.
        if (now < std::max(deadline, start + reply::kTimeout)) continue;
        return client::slow_hub(broker.host, broker.port,
                                std::chrono::duration_cast<Milliseconds>(now - start));
      } else if (client->obstacle() == bus::Obstacle::tls || now >= deadline) {
        return no_broker(broker, client->obstacle(), reason, is_electing);
      }
    }
  }
}

Result<bus::MqttOptions> plain_options(const Cli& cli) {
  HYPS_TRY(const BrokerAddress broker, find_broker(cli.broker));
  HYPS_TRY(Client::Options options, client_options(broker));
  options.mqtt.tracker.reset();
  return options.mqtt;
}

Result<std::string> trusted_authority(const Cli& cli) {
  HYPS_TRY(const BrokerAddress broker, find_broker(cli.broker));
  if (!broker.has_tls) return std::string();
  HYPS_TRY(const std::string certificate, own_certificate());
  return bus::tls_of({{}, certificate, {}}).authority;
}

CameraAdmin camera_admin(const Cli& cli, Client& client) {
  return {client, std::bind_front(connect_client, std::cref(cli), Milliseconds(5000))};
}

}  // namespace hyps::cli
