// Serves the files of the dashboard (page/).
#pragma once

#include "common/cluster/http/server.hpp"

namespace hyps::gateway {

// Serves `path` from the folder, if there is one. Hidden files and the folder's parents are not
// found.
http::Reply serve_file(const std::string& folder, const std::string& path);

// Returns nothing if the request is not for one of the installed dashboard's files.
std::optional<http::Reply> serve_dashboard(const http::Request& request);

}  // namespace hyps::gateway
