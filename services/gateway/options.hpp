// The gateway's configuration.
#pragma once

#include "common/api/admin/api_key.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::gateway {

struct Options {
  std::string id = "gateway";
  std::string http_address = "127.0.0.1";
  std::int64_t http_port = kDefaultHttpPort;
  std::string http_certificate;
  std::string http_key;
  std::string http_allow;  // Separated by commas.
  bool loopback_only = false;
  std::int64_t websocket_port = 8080;
  std::int64_t users_port = 8883;
  std::int64_t session_s = 604'800;
  std::string dashboard_origins;  // Separated by commas.
  std::int64_t zmq_port = 0;
  std::string zmq_allow;  // Separated by commas.
  std::int64_t zmq_timeout_ms = 200;
  std::string detector;
  std::int64_t deadline_ms = 10'000;
  std::int64_t client_timeout_ms = 10'000;
  std::int64_t max_connections = 64;
  std::int64_t max_requests = 16;
  std::int64_t max_request_bytes = 15LL << 20;
  std::int64_t max_model_bytes = 256LL << 20;
  std::int64_t camera_timeout_ms = 10'000;
  std::int64_t camera_memory = 0;
  runtime::LogConfig log;
  runtime::BrokerConfig broker;
  std::string refused_address;  // The http_address that complete() has replaced by loopback.

  // HTTP is never more open than the broker.
  [[nodiscard]] bool requires_key() const {
    return !broker.certificate.empty() || !broker.username.empty();
  }
};

void declare(runtime::Schema& schema, Options& options);
Status complete(Options& options);

}  // namespace hyps::gateway
