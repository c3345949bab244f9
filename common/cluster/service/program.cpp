#include "common/cluster/service/program.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "common/base/printable.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::service {

namespace {

constexpr int kFailed = 1;
constexpr int kMisconfigured = 2;

int complain(const char* program, const Error& error, int code) {
  fmt::print(stderr, "{}: {}\n", program, printable(error.message, "\n"));
  return code;
}

Result<bool> configure(int argc, char** argv, const Program& program) {
  runtime::Schema schema;
  program.declare(schema);
  return runtime::parse_service_arguments(argc, argv, program.name, schema, program.complete);
}

}  // namespace

int run_program(int argc, char** argv, const Program& program) {
  const auto go_on = configure(argc, argv, program);
  if (!go_on.ok()) return complain(program.name, go_on.error(), kMisconfigured);
  if (!*go_on) return 0;
  const Status served = program.serve();
  if (served.ok()) return 0;
  if (!runtime::logs_json()) return complain(program.name, served.error(), kFailed);
  runtime::log_error("service.failed", {{"why", served.error().message}});
  return kFailed;
}

void prepare_process(const std::string& log_name, const runtime::LogConfig& log) {
  runtime::set_log_service(log_name);
  runtime::set_log(log);
  runtime::install_signal_handlers();
}

std::string client_id(const runtime::BrokerConfig& broker, const std::string& id) {
  const auto holder = certs::name_in(broker.certificate);
  return holder ? bus::reserved_id(*holder, id) : id;
}

bus::MqttOptions mqtt_options(const std::string& service, const std::string& id,
                              const runtime::BrokerConfig& broker, const std::string& connection) {
  bus::MqttOptions mqtt;
  mqtt.host = broker.host;
  mqtt.port = static_cast<int>(broker.port);
  mqtt.client_id = client_id(broker, fmt::format("hyps-{}-{}", service, id));
  mqtt.username = broker.username;
  mqtt.password = broker.password;
  mqtt.tls = bus::tls_of({broker.authority, broker.certificate, broker.key}, connection);
  mqtt.will_topic = bus::status_topic(service, id);
  mqtt.will_payload = bus::kOffline;
  mqtt.will_properties = {{bus::kProcessProperty, bus::this_process()}};
  mqtt.live_filter = bus::kAllInputs;
  // Services start in any order, so a short wait for the broker is normal. A longer one is reported
  // again.
  const Milliseconds started = runtime::now().steady + Milliseconds(5000);
  mqtt.report = [started, has_certificate = !broker.certificate.empty(), status = mqtt.will_topic](
                    std::string_view event, auto fields) {
    // A cluster that admits anonymous clients refuses only the service's messages.
    const bool is_refused = std::ranges::any_of(fields, [&](const auto& field) {
      return (field.first == "obstacle" && field.second == enum_name(bus::Obstacle::login)) ||
             (field.first == "topic" && field.second == status);
    });
    if (is_refused && !has_certificate) {
      fields.emplace_back("advice",
                          "a closed cluster needs this machine's certificate; run `sudo hyps token "
                          "create` on the first machine, and join with that token");
    }
    const bool is_normal =
        event == "bus.connected" || (event == "bus.waiting" && runtime::now().steady < started);
    (is_normal ? runtime::log_info : runtime::log_warn)(event, fields);
  };
  return mqtt;
}

bus::MqttOptions pulse_options(const std::string& service, const std::string& id,
                               const runtime::BrokerConfig& broker) {
  bus::MqttOptions mqtt = mqtt_options(service, id, broker, "pulse");
  mqtt.client_id = client_id(broker, fmt::format("hyps-pulse-{}-{}", service, id));
  return mqtt;
}

}  // namespace hyps::service
