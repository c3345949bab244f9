// Tells the requests of programs and of the dashboard from those that another site's page makes a
// browser send.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "common/cluster/http/server.hpp"

namespace hyps::http {

// Takes a request's Origin and Host headers, and the setting `dashboard_origins`.
Status check_origin(const std::string& origin, const std::string& host, const std::string& trusted);

// After DNS rebinding, a page's GET has no Origin, so this also checks that the Host is an IP
// address, a local name or that of a trusted origin.
Status check_site(const Request& request, const std::string& trusted);

// A page can change some of its browser's headers, but cannot remove Accept-Language.
[[nodiscard]] bool may_be_browser(const Request& request);

// Also admits programs, whose libraries send all kinds of origins.
Status check_websocket_origin(const Request& request, const std::string& trusted);

}  // namespace hyps::http
