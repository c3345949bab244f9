// Serves one WebSocket listener of the broker, and keeps other sites' pages out.
#pragma once

#include "common/cluster/http/server.hpp"

namespace hyps::gateway {

struct WebSocketProxy {
  http::Address broker;  // It speaks plain MQTT.
  std::string files;     // The listener's http_dir.
  std::string trusted_origins;

  http::Reply operator()(const http::Request& request) const;
};

}  // namespace hyps::gateway
