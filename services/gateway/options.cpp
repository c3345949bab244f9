#include "services/gateway/options.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/base/text.hpp"
#include "common/cluster/http/credentials.hpp"
#include "common/cluster/service/options.hpp"

namespace hyps::gateway {
namespace {

Status check_networks(const std::string& key, const std::string& networks) {
  for (const std::string& network : split(networks, ',')) {
    if (http::is_network(network)) continue;
    return invalid("'" + network + "' is not an IPv4 address or a network such as 192.168.1.0/24")
        .about(key);
  }
  return {};
}

bool is_origin(const std::string& text) {
  return (text.starts_with("http://") || text.starts_with("https://")) &&
         std::ranges::count(text, '/') == 2;
}

}  // namespace

void declare(runtime::Schema& schema, Options& options) {
  schema.text("id", &options.id, "Name of this gateway, for `hyps camera add --on`");
  schema.text("http_address", &options.http_address,
              "IPv4 address of the HTTP API, the dashboard and zmq_port. 0.0.0.0 means all "
              "addresses. Without credentials for the broker, the gateway uses 127.0.0.1");
  schema.boolean("loopback_only", &options.loopback_only,
                 "Only this machine can reach http_address, as in a container whose ports are "
                 "published on 127.0.0.1, so it is used even without credentials for the broker");
  schema.integer("http_port", &options.http_port, 0, 65535,
                 "Port of the HTTP API and the dashboard. 0 disables HTTP");
  schema.file("http_certificate", &options.http_certificate,
              "Server certificate for HTTPS, in PEM. Without it, the gateway serves plain HTTP");
  schema.file("http_key", &options.http_key,
              "Private key for http_certificate. The default for NAME.crt is NAME.key");
  schema.list(
      "http_allow", &options.http_allow,
      "IPv4 addresses or networks (192.168.1.0/24) that may use the HTTP API without a key");
  schema.integer("websocket_port", &options.websocket_port, 1, 65535,
                 "The broker's WebSocket port, to which the dashboard's connections are relayed");
  schema.integer(
      "users_port", &options.users_port, 1, 65535,
      "The broker's port for certificates, through which the dashboard's sessions connect");
  schema.integer("session_s", &options.session_s, 1, 315'360'000,
                 "Time in seconds after which a session of the dashboard expires");
  schema.list("dashboard_origins", &options.dashboard_origins,
              "Addresses of the dashboard that use a public domain or a proxy, such as "
              "https://hyps.example.org. IP addresses and local names need no entry");
  schema.integer("zmq_port", &options.zmq_port, 0, 65535,
                 "Port for Frigate's ZeroMQ detector. 0 disables it");
  schema.list("zmq_allow", &options.zmq_allow,
              "IPv4 addresses or networks (192.168.1.0/24) that may connect to zmq_port. Empty "
              "allows all, unless the broker requires a password or certificate");
  schema.integer("zmq_timeout_ms", &options.zmq_timeout_ms, 10, 10'000,
                 "Time in ms that Frigate waits for a ZeroMQ reply. A later one counts as late");
  schema.text(
      "detector", &options.detector,
      "Model for /v1/vision/detection. The default is the set-up file's, or else the detector "
      "that was deployed first");
  schema.integer("deadline_ms", &options.deadline_ms, 10, 3'600'000,
                 "Time in ms after which a request without a result is cancelled");
  schema.integer("client_timeout_ms", &options.client_timeout_ms, 100, 3'600'000,
                 "Time in ms that a client has to send a request's head, to send its body, and to "
                 "read the reply");
  schema.integer("max_connections", &options.max_connections, 1, 400,
                 "Maximum number of HTTP connections. Further ones get status 503");
  schema.integer("max_requests", &options.max_requests, 1, 400,
                 "Maximum number of concurrent inference requests. Further ones get status 429");
  schema.bytes(
      "max_request_bytes", &options.max_request_bytes, 1024, 15LL << 20,
      "Maximum size of a request's body. All concurrent bodies may total three times as much");
  schema.bytes("max_model_bytes", &options.max_model_bytes, 0, 2LL << 30,
               "Maximum total size of a model's files that are uploaded through the dashboard");
  schema.integer("camera_timeout_ms", &options.camera_timeout_ms, 1000, 3'600'000,
                 "A camera is reconnected when its next frame is overdue by this many ms");
  schema.bytes("camera_memory", &options.camera_memory, 0, 1LL << 40,
               "Memory for decoding cameras. 0 means half of the machine's, but at most three "
               "quarters of the cgroup's limit");
  service::declare(schema, options.log);
  runtime::declare(schema, options.broker);
  service::declare_fallbacks(schema, options.broker);
}

Status complete(Options& options) {
  if (!options.broker.authority.empty() && options.broker.certificate.empty() &&
      options.http_port != 0 && options.http_certificate.empty()) {
    return invalid("the broker uses TLS, so HTTP must too: set http_certificate, or http_port: 0");
  }
  if (options.zmq_port != 0 && options.requires_key() && split(options.zmq_allow, ',').empty()) {
    return invalid(
        "the cluster is closed, but ZeroMQ has no authentication: list Frigate's address in "
        "zmq_allow, or set zmq_port: 0");
  }
  HYPS_CHECK(check_networks("zmq_allow", options.zmq_allow));
  HYPS_CHECK(check_networks("http_allow", options.http_allow));
  if (!options.requires_key() && !options.loopback_only &&
      (options.http_port != 0 || options.zmq_port != 0) &&
      http::is_beyond_loopback(options.http_address)) {
    options.refused_address = std::exchange(options.http_address, "127.0.0.1");
  }
  for (const std::string& origin : split(options.dashboard_origins, ',')) {
    if (is_origin(origin)) continue;
    return invalid("dashboard_origins: write '" + origin +
                   "' as http://HOST:PORT or https://HOST, without a path");
  }
  if (options.http_key.empty() && !options.http_certificate.empty()) {
    options.http_key = std::filesystem::path(options.http_certificate).replace_extension(".key");
  }
  return service::check_id(options.id);
}

}  // namespace hyps::gateway
