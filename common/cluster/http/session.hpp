// Serves the requests of one connection.
#pragma once

#include "common/cluster/http/socket.hpp"

namespace hyps::http {

// Returns when the connection has ended.
void serve(Socket& socket, const Options& options, const Server::Handler& handler);

}  // namespace hyps::http
