#include "services/hub/api/operators.hpp"

namespace hyps::hub {

namespace {

// Only the handshake of the end-to-end encryption shows the hub a client's certificate. Without it,
// the hub goes by the names of the services that it knows.
bool is_operator(const State& s, const FromPeer& from) {
  if (from.peer.role != bus::Role::client) return false;
  const runtime::BrokerConfig& broker = s.config.broker;
  if (!broker.certificate.empty() && broker.sealing != "off") return from.is_from_operator;
  const std::string user = bus::user_of(from.peer);
  return !s.gateways.health().gateways.contains(user) && !s.managers.online.contains(user);
}

}  // namespace

Status check_operator(const State& s, const FromPeer& from) {
  if (is_operator(s, from)) return {};
  return Error{ErrorKind::unsupported,
               "this client may not do that; use an operator's certificate or login, and do not "
               "set its broker_sealing to off"};
}

Status check_permission(const State& s, const FromPeer& from, const protocol::Query& query) {
  const bool is_restricted = query.what == protocol::kDeleteVisits ||
                             query.what == protocol::kReleaseWorker ||
                             query.what == protocol::kForgetWorker;
  return is_restricted ? check_operator(s, from) : Status();
}

}  // namespace hyps::hub
