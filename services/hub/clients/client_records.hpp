// Opaque records that clients keep in the hub. They may hold secrets, so only clients that may send
// commands can read them; hyps/query does not offer them.
#pragma once

#include "common/protocol/client.hpp"
#include "services/hub/state.hpp"

namespace hyps::hub {

void on_put_record(State& s, const Peer& peer, const protocol::PutRecord& put);
// The reply to the query `records`.
std::string client_records_text(const State& s);

}  // namespace hyps::hub
