// How a client comes to its cluster, and who it is there.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/bus/probe.hpp"
#include "common/bus/sealed.hpp"
#include "common/bus/tls_diagnosis.hpp"
#include "common/certs/certs.hpp"
#include "services/cli/authority.hpp"
#include "services/cli/client.hpp"
#include "services/cli/cluster_note.hpp"

namespace hyps::cli {

namespace {

constexpr Milliseconds kLookAgain{100};
constexpr int kProbeMs = 1000;
constexpr const char* kHubs = "hyps/hub/";

// This user's, unless another one is said.
Result<std::string> own_certificate() {
  if (auto said = environment("HYPS_BROKER_CERTIFICATE"); !said.empty()) return said;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(certificates_folder(), error)) {
    const auto& path = entry.path();
    if (path.extension() == ".crt" && path.filename() != "ca.crt") return path.string();
  }
  // Root's, on the first machine.
  const std::string machines = std::string(kCertificates) + "/operator/operator.crt";
  if (std::filesystem::exists(machines, error)) return machines;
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

}  // namespace

Status Client::identify(bus::MqttOptions& options) {
  options.username = environment("HYPS_BROKER_USERNAME");
  options.password = environment("HYPS_BROKER_PASSWORD");
  if (const auto file = environment("HYPS_BROKER_PASSWORD_FILE"); !file.empty()) {
    HYPS_TRY(const std::string text, read_text_file(file, 4096));
    options.password = text.substr(0, text.find_first_of("\r\n"));
  }
  user_ = options.username;
  if (broker_.has_tls) {
    HYPS_TRY(const std::string certificate, own_certificate());
    HYPS_TRY(user_, certs::name_in(certificate));
    options.tls = bus::tls_of({{}, certificate, {}});
  }
  const std::string session = random_name();
  self_ = {bus::Role::client, "cli-" + session};
  // Of the people's clients; a service's is its name (docs/security.md).
  options.client_id = "hyps-" + self_.id;
  if (is_valid_name(user_)) self_.id = user_ + "/" + session;
  answer_topic_ = "hyps/c/" + self_.id + "/answer";
  return {};
}

Result<std::unique_ptr<Client>> Client::connect(const Cli& cli, Milliseconds timeout,
                                                const std::vector<std::string>& watched) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    HYPS_TRY(const BrokerAddress broker, find_broker(cli.broker));
    std::unique_ptr<Client> client(new Client());
    HYPS_CHECK(client->start(broker, watched));
    // A `hyps up` that was begun just before says only now where its broker is.
    bool is_elsewhere = false;
    while (client->connections_ == 0 && !is_elsewhere &&
           std::chrono::steady_clock::now() < deadline) {
      client->pump([&] { return client->connections_ > 0; }, kLookAgain);
      if (client->waiting_reason_.starts_with(bus::kTlsFailure)) break;
      const auto found = find_broker(cli.broker);
      is_elsewhere = found.ok() && *found != broker;
    }
    if (client->connections_ > 0) return client;
    if (!is_elsewhere) return client->no_broker();
  }
}

Status Client::start(const BrokerAddress& broker, const std::vector<std::string>& watched) {
  broker_ = broker;
  incoming_ = std::make_unique<BoundedQueue<Incoming>>(4096);
  bus::MqttOptions options;
  options.host = broker_.host;
  options.port = broker_.port;
  HYPS_CHECK(identify(options));
  auto* incoming = incoming_.get();
  // A broker that is away is told in connect's error; lines in between would tear the output.
  options.report = [incoming](std::string_view event, const auto& fields) {
    const bool is_dropped = event == "bus.message_dropped";
    if (!is_dropped && event != "bus.waiting" && event != "seal.missing") return;
    const auto kind = is_dropped ? Incoming::Kind::dropped : Incoming::Kind::waiting;
    for (const auto& [key, value] : fields) {
      if (key == "reason") incoming->push({kind, {}, value});
    }
  };
  options.refused = [incoming](const std::string& topic) {
    incoming->push({Incoming::Kind::forbidden, {.topic = topic}, {}});
  };
  const bool hears_hubs = std::any_of(watched.begin(), watched.end(), [](const auto& filter) {
    return bus::matches(filter, std::string(kHubs) + "any/status");
  });
  bus_ = bus::make_mqtt_bus(options);
  if (auto side = side_of(options.tls)) {
    bus_ = bus::sealed(std::move(bus_), std::move(side), self_, options.report);
    if (!hears_hubs) bus_->subscribe(std::string(kHubs) + "+/status");
  }
  bus_->subscribe(bus::inbox(self_));
  bus_->subscribe(answer_topic_);
  if (!user_.empty()) bus_->subscribe(reply_topic());
  for (const std::string& topic : watched) bus_->subscribe(topic);
  bus_->start({
      .message =
          [incoming, hears_hubs](bus::Message m) {
            if (!hears_hubs && m.topic.starts_with(kHubs)) return;
            incoming->push({Incoming::Kind::message, std::move(m), {}});
          },
      .connected =
          [incoming] {
            incoming->push({Incoming::Kind::connected, {}, {}});
          },
      .disconnected = [](const std::string&) {},
  });
  return {};
}

Error Client::no_broker() const {
  if (waiting_reason_.starts_with(bus::kTlsFailure))
    return {ErrorKind::disconnected, waiting_reason_};
  // As Paho writes MQTT 5's reason codes: bad user name or password, not authorized.
  if (waiting_reason_.find("[134]") != std::string::npos ||
      waiting_reason_.find("[135]") != std::string::npos) {
    return {ErrorKind::disconnected,
            fmt::format("the MQTT broker at {}:{} refuses this user name or password; "
                        "set HYPS_BROKER_USERNAME and HYPS_BROKER_PASSWORD",
                        broker_.host, broker_.port)};
  }
  if (broker_.has_tls && bus::probe(broker_.host, broker_.port, kProbeMs).ok()) {
    return {ErrorKind::disconnected,
            fmt::format("no hub answers at broker {}:{}{}{}", broker_.host, broker_.port,
                        waiting_reason_.empty() ? "" : ": ", waiting_reason_)};
  }
  return {ErrorKind::disconnected,
          fmt::format("no MQTT broker at {}:{}; is the cluster up? (hyps up, or --broker)",
                      broker_.host, broker_.port)};
}

}  // namespace hyps::cli
