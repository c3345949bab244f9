// What sets one worker apart from another of the same protocol version.
#pragma once

namespace hyps::protocol::capability {

inline constexpr const char* kFp16 = "fp16";  // Its processor has fp16 arithmetic.
// A nested cluster and an accelerator's worker lack these two.
inline constexpr const char* kAccelerators = "accelerators";   // It can host an accelerator.
inline constexpr const char* kReturnsFiles = "returns-files";  // It uploads files from its cache.
// A nested cluster lacks these two.
inline constexpr const char* kFusion = "fusion";    // It runs several partitions as one task.
inline constexpr const char* kRegions = "regions";  // It runs plans with windows and crops.

}  // namespace hyps::protocol::capability
