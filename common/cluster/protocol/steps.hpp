// The part of a numerics fingerprint that describes decoding, joining and postprocessing.
#pragma once

#include <string>
#include <string_view>

namespace hyps::protocol {

// Joins and reports are voted on bit for bit, so a change of their bytes raises kProtocolVersion.
inline constexpr std::string_view kStepsRevision = " steps2/";

// What this process adds to its fingerprint, such as " steps2/aarch64-2.41".
std::string steps_fingerprint();
// Workers for which this is equal decode images alike.
std::string_view decoders_of(std::string_view fingerprint);

}  // namespace hyps::protocol
