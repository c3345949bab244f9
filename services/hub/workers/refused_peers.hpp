// The peers that speak another version of the protocol (README.md, "Other protocol versions").
#pragma once

#include <string>
#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void refuse_peer(State& s, const OtherProtocol& frame);
// The peer has sent a message of this version.
void forget_refusal(State& s, const Peer& peer);
void expire_refusals(State& s);

// Each sentence says what to upgrade. Services stop results, whereas clients fail by themselves.
std::vector<std::string> refused_services(const State& s);
std::vector<std::string> refused_clients(const State& s);

}  // namespace hyps::hub
