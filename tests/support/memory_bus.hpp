// A Bus and a Pulse that need no broker process. tests/contract/bus checks that they behave like
// the MQTT ones. A subscriber with 10,000 unread messages loses further ones.
#pragma once

#include <memory>
#include <string>

#include "common/cluster/transport/bus.hpp"
#include "common/cluster/transport/pulse.hpp"

namespace hyps::bus {

// All buses and pulses of one MemoryBroker see each other.
class MemoryBroker;
std::shared_ptr<MemoryBroker> make_memory_broker();

// The bus runs all handlers on one thread, and send() consumes all available chunks before it
// returns.
std::unique_ptr<Bus> make_memory_bus(std::shared_ptr<MemoryBroker> broker, std::string client_id,
                                     std::string will_topic = {}, std::string will_payload = {});
std::unique_ptr<Pulse> make_memory_pulse(std::shared_ptr<MemoryBroker> broker);

}  // namespace hyps::bus
