// Messages ↔ bytes (cereal, little-endian, checksummed; FORMAT.md).
#pragma once

#include "common/base/result.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/protocol/version.hpp"

namespace hyps::protocol {

inline constexpr std::size_t kMaxFrameBytes = 16U << 20U;

Blob encode(const Message& message);

// Blobs inside the message are slices of `frame`: nothing large is copied. Errors: corrupt (magic,
// checksum), unsupported (version), invalid (type, a length beyond the frame, trailing bytes).
// Never allocates more than the frame's own size times a small constant.
Result<Message> decode(const Blob& frame);
// REQUIRES: decode() has found it unsupported.
int version_of(const Blob& frame);

}  // namespace hyps::protocol
