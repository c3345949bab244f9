// Tells the dashboard's own requests from those that another site's page makes a browser send.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "common/cluster/http/server.hpp"

namespace hyps::gateway {

// Takes a request's Origin and Host headers, and the setting `dashboard_origins`.
Status check_origin(const std::string& origin, const std::string& host, const std::string& trusted);

// Also admits programs such as Paho, which send the address that they connect to as their origin.
Status check_websocket_origin(const http::Request& request, const std::string& trusted);

}  // namespace hyps::gateway
