// Shows when Mosquitto frees a message, which it does once every recipient has acknowledged it.
// Mosquitto 2.0 has no event for that, so the preloaded plugin replaces free().
#pragma once

#include <cstdint>
#include <vector>

namespace hyps::broker {

// Both are for Mosquitto's thread.
void watch_payload(const void* payload, std::int64_t number);
// The numbers of the watched payloads that have been freed since the last call.
std::vector<std::int64_t> take_released();

}  // namespace hyps::broker
