// Phrases in Heartbeat::problem that the hub recognises. They are text, so that the hubs of earlier
// releases show them too.
#pragma once

namespace hyps::protocol {

inline constexpr const char* kUnderVoltage = "under-voltage: use a stronger power supply";
inline constexpr const char* kThermalThrottling = "thermal throttling: improve the cooling";
inline constexpr const char* kCorruptedOnPurpose = "computes wrongly until `hyps chaos heal`";

}  // namespace hyps::protocol
