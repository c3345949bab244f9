#pragma once

#include "common/http/server.hpp"

namespace hyps::gateway {

// Returns nothing if the request is not the dashboard's. Its WebSocket is relayed to the broker,
// which checks the user's password itself.
std::optional<http::Reply> serve_dashboard(const http::Request& request,
                                           const http::Address& broker_websockets);

}  // namespace hyps::gateway
