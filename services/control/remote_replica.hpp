// Both ends of a replica's HTTP protocol.
#pragma once

#include "common/cluster/http/client.hpp"
#include "services/control/replica.hpp"

namespace hyps::control {

std::shared_ptr<Replica> make_remote_replica(const http::Address& address,
                                             const http::Identity& identity);
http::Reply serve_replica(Replica& replica, const std::string& path, const Blob& body);

}  // namespace hyps::control
