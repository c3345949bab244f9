// Encryption for a recipient whose secret the sender does not have (X25519, then a SecretBox).
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace hyps::seal {

// Errors: invalid, if the secret is empty.
Result<std::string> public_key_of(std::string_view secret);
// Errors: invalid, if the key is malformed.
Result<std::string> make_envelope(std::string_view public_key, std::string_view text);
// Errors: invalid; corrupt, if the envelope was changed or is for another recipient.
Result<std::string> open_envelope(std::string_view secret, std::string_view envelope);

}  // namespace hyps::seal
