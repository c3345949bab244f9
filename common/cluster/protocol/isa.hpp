// What a worker says in place of an instruction set that is a whole cluster (services/group).
#pragma once

namespace hyps::protocol {

// Who computes there changes, and so may the bits that are made of the same input.
inline constexpr const char* kClusterIsa = "cluster";

}  // namespace hyps::protocol
