// Sealed: a bus and a pulse of which what services and the hub say to each other can be read and
// made by these two only (common/cluster/security). Whoever uses them sees a bus and a pulse as
// ever.
#pragma once

#include <memory>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/security/hub_side.hpp"
#include "common/cluster/security/peer_side.hpp"
#include "common/cluster/transport/bus.hpp"
#include "common/cluster/transport/pulse.hpp"

namespace hyps::bus {

// User property (MQTT 5) of the status of a hub that seals.
inline constexpr const char* kSeals = "seals";
// The hub's bus adds these to a worker's messages, for the restrictions of its certificate.
inline constexpr const char* kOpenZoneOnly = "hyps-open-zone";
inline constexpr const char* kAcceleratorOnly = "hyps-accelerator";

// Events that `report` is told of, each with `from` and `reason`: seal.refused, what came and was
// not taken; seal.missing, who is spoken to without.

// The hub's.
std::unique_ptr<Bus> sealed(std::unique_ptr<Bus> bus, std::shared_ptr<seal::HubSide> side,
                            Report report);
std::unique_ptr<Pulse> sealed(std::unique_ptr<Pulse> pulse, std::shared_ptr<seal::HubSide> side,
                              Report report);

// A service's: `connected` is called when the hub can be spoken to, not before.
std::unique_ptr<Bus> sealed(std::unique_ptr<Bus> bus, std::shared_ptr<seal::PeerSide> side,
                            const Peer& self, Report report);
std::unique_ptr<Pulse> sealed(std::unique_ptr<Pulse> pulse, std::shared_ptr<seal::PeerSide> side);

}  // namespace hyps::bus
