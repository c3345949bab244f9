// Tells the dashboard's own requests from those that another site's page makes a browser send.
#pragma once

#include <string>

#include "common/base/result.hpp"

namespace hyps::gateway {

// Takes a request's Origin and Host headers, and the setting `dashboard_origins`.
Status check_origin(const std::string& origin, const std::string& host, const std::string& trusted);

}  // namespace hyps::gateway
