// The version of the protocol. Programs work together only if theirs is the same.
#pragma once

#include <string>

namespace hyps::protocol {

// Any change of a message raises it (FORMAT.md, "Changing it").
inline constexpr int kProtocolVersion = 2;
// Programs of this version state it only in their frames.
inline constexpr int kFirstProtocolVersion = 1;

// Tells the user which of two programs to upgrade.
inline std::string mismatch(const std::string& peer, int peer_version, int hub_version) {
  return peer + " speaks protocol " + std::to_string(peer_version) + ", and the hub speaks " +
         std::to_string(hub_version) + "; upgrade " +
         (peer_version < hub_version ? peer : "the hub");
}

}  // namespace hyps::protocol
