// The part of a numerics fingerprint that describes decoding, joining and postprocessing.
#pragma once

#include <string>
#include <string_view>

namespace hyps::protocol {

// Raise the number whenever a join or a report gives other bytes for the same inputs.
inline constexpr std::string_view kStepsRevision = " steps2/";

// What this process adds to its fingerprint, such as " steps2/aarch64-2.41".
std::string steps_fingerprint();
// Whether the worker's joins and reports give the same bytes as this release's.
bool has_exact_steps(std::string_view fingerprint);
// Workers for which this is equal decode images alike. It is empty for other revisions.
std::string_view decoders_of(std::string_view fingerprint);

}  // namespace hyps::protocol
