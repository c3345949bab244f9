// The files through which the command line and keepalived talk to a control node.
#pragma once

namespace hyps::control {

inline constexpr const char* kFolderName = "control";     // It is inside the hub's data folder.
inline constexpr const char* kDissolveFile = "dissolve";  // It holds "force", or anything else.
inline constexpr const char* kProblemFile = "problem";    // Why joining or dissolving fails.
inline constexpr const char* kNameFile = "name";
inline constexpr const char* kStandbyFile = "standby";  // It holds 0 on the leader, or else 1.

}  // namespace hyps::control
