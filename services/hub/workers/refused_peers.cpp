#include "services/hub/workers/refused_peers.hpp"

#include "common/base/printable.hpp"
#include "common/cluster/protocol/version.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMaxRefusedPeers = 256;
// This is long enough for a machine to restart during its upgrade, and for the user of a command
// that has timed out to ask for the status.
constexpr Milliseconds kRefusalMemory{60'000};

std::string sentence_of(const Peer& peer, int version) {
  std::string name = bus::name_of(peer);
  if (peer.role == bus::Role::client)
    name = peer.id.empty() ? "a command line or gateway" : "the hyps of " + peer.id;
  return protocol::mismatch(printable(name), version, protocol::kProtocolVersion);
}

std::vector<std::string> sentences_of(const State& s, bool of_clients) {
  std::vector<std::string> sentences;
  for (const auto& [peer, refusal] : s.refused) {
    if ((peer.role == bus::Role::client) == of_clients)
      sentences.push_back(sentence_of(peer, refusal.version));
  }
  return sentences;
}

}  // namespace

void refuse_peer(State& s, const OtherProtocol& frame) {
  Peer peer = frame.peer;
  if (peer.role == bus::Role::client)
    peer.id = bus::user_of(peer);  // The rest of its ID is random.
  const bool is_new = !s.refused.contains(peer);
  if (is_new && s.refused.size() >= kMaxRefusedPeers) return;
  s.refused[peer] = {frame.version, s.now.steady};
  if (!is_new) return;
  const std::string why = sentence_of(peer, frame.version);
  s.io.log(Log::Level::error, "peer.refused", {{"why", why}});
  // The peer cannot read this either, but it learns the hub's version from the frame.
  s.io.refuse(frame.peer, 0, {ErrorKind::unsupported, why});
  s.due.status = s.due.snapshot = true;
}

void forget_refusal(State& s, const Peer& peer) {
  if (s.refused.erase(peer) > 0) s.due.status = s.due.snapshot = true;
}

void expire_refusals(State& s) {
  const auto is_silent = [&](const auto& entry) {
    return s.silence_since(entry.second.heard_at) > kRefusalMemory;
  };
  if (std::erase_if(s.refused, is_silent) > 0) s.due.status = s.due.snapshot = true;
}

std::vector<std::string> refused_services(const State& s) {
  return sentences_of(s, /*of_clients=*/false);
}

std::vector<std::string> refused_clients(const State& s) {
  return sentences_of(s, /*of_clients=*/true);
}

}  // namespace hyps::hub
