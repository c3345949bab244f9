// On a busy machine, coordination runs first, then video decoding, and inference gets the rest.
#pragma once

#include <unistd.h>

namespace hyps {

inline constexpr int kDecodingNiceness = 5;
inline constexpr int kInferenceNiceness = 10;

// Affects the calling thread and those that it starts later. It needs no privilege.
inline void lower_priority(int niceness) { [[maybe_unused]] const int result = ::nice(niceness); }

}  // namespace hyps
