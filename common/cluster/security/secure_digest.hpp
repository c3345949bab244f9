// A digest that nobody can forge other bytes for, unlike that of common/base/digest.hpp.
#pragma once

#include "common/base/digest.hpp"

namespace hyps::seal {

// The first 128 bits of SHA-256.
Digest secure_digest_of(std::span<const std::byte> bytes);

}  // namespace hyps::seal
