// The ledger's records, and where a node keeps the values that are too large for it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/digest.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::control {

enum class Placement {
  local,   // The value stays on the leader, and is discarded when its term ends.
  ledger,  // The value goes into the ledger, or is copied if it is large.
  copied,  // The value is copied to the nodes, and the ledger names it.
};
using PlacementOf = std::function<Placement(std::string_view key)>;

inline constexpr std::size_t kMaxLedgerValueBytes = 8U << 10U;

// Keys of a control node's own store, besides local values and the parts of files.
inline constexpr const char* kCopyPrefix = "b/";
inline constexpr const char* kMembershipKey = "control";
inline constexpr const char* kTermKey = "control-term";
inline constexpr const char* kFormatKey = "format";

struct Record {
  Blob value;                         // It is empty if there is a digest.
  std::optional<Digest> digest = {};  // It names a copied value.
};
using Records = std::map<std::string, Record, std::less<>>;
using Changes = std::map<std::string, std::optional<Record>>;  // nullopt deletes the key.

inline Record make_record(Placement placement, const Blob& value) {
  const bool is_copied = placement == Placement::copied || value.size() > kMaxLedgerValueBytes;
  return is_copied ? Record{{}, digest_of(value.bytes())} : Record{value};
}

// The key of a copy. A new version of a value must not overwrite the committed one. The parts of
// files have no versions, and keep their keys so that converting a store does not move them.
inline std::string location_of(std::string_view key, const Digest& digest) {
  if (key.starts_with(store::kFilePrefix)) return std::string(key);
  return kCopyPrefix + std::string(key) + "/" + digest.hex();
}

}  // namespace hyps::control
