// Tells the dashboard's own requests from those that another site's page makes a browser send.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "common/cluster/http/server.hpp"

namespace hyps::gateway {

// Takes a request's Origin and Host headers, and the setting `dashboard_origins`.
Status check_origin(const std::string& origin, const std::string& host, const std::string& trusted);

// Also admits programs, whose libraries send all kinds of origins.
Status check_websocket_origin(const http::Request& request, const std::string& trusted);

}  // namespace hyps::gateway
