// Two ends with certificates of one authority, and what lies between them.
#pragma once

#include <gmock/gmock.h>

#include "common/cluster/security/hub_side.hpp"
#include "common/cluster/security/peer_side.hpp"
#include "tests/support/certified.hpp"

namespace hyps::test {

inline std::shared_ptr<const seal::Credentials> credentials(const std::string& certificate) {
  const std::filesystem::path file = certificate;
  auto loaded = seal::Credentials::load({(file.parent_path() / "ca.crt").string(), certificate,
                                         std::filesystem::path(file).replace_extension(".key")});
  if (!loaded.ok()) throw std::runtime_error(loaded.error().message);
  return std::move(*loaded);
}

inline const seal::Partner kWorker{"hyps/w/w1", {"w1", "worker"}};
inline const std::string kIn = "hyps/w/w1/in";
inline const std::string kOut = "hyps/w/w1/out";

// Carries greetings until nobody has more to say. What the peer's last step brought.
inline seal::PeerSide::Effects greet(seal::PeerSide& peer, seal::HubSide& hub,
                                     seal::PeerSide::Effects effects) {
  while (effects.send) {
    auto taken = hub.take(kWorker, kOut, *effects.send);
    if (!taken.answer) break;
    effects = peer.take(kIn, *taken.answer, {});
  }
  return effects;
}

// A worker comes to a hub.
inline seal::PeerSide::Effects meet(seal::PeerSide& peer, seal::HubSide& hub) {
  (void)peer.connected({});
  return greet(peer, hub, peer.hub_came(true, {}));
}

}  // namespace hyps::test
