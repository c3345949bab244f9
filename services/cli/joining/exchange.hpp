// Carries a machine's request and its certificates over HTTPS. The server presents the authority's
// own certificate, so the token's first half identifies it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "services/cli/joining/tokens.hpp"

namespace hyps::cli {

inline constexpr int kJoinPort = 8885;
inline constexpr const char* kClaimFile = "hyps-claim";

// Listens while a token is valid. If `waits`, it then waits for the next one instead of returning.
Status serve_joins(const std::filesystem::path& folder, int port, bool waits);

struct Applicant {
  std::string host;  // Of the first machine.
  int port = kJoinPort;
  std::string token;
  std::string name;
  JoinZone zone = JoinZone::open;  // The least that it accepts.
  // It is created if it is missing. Whoever has it can ask for the same name again.
  std::filesystem::path claim_file;
  std::vector<std::filesystem::path> key_files = {};  // Those that exist serve the same purpose.
  Milliseconds timeout{10'000};
};

// Writes the certificates into `folder`, as they lie in the authority's, and returns their zone.
// Another server than the token's gets neither the secret nor the name.
Result<JoinZone> fetch_certificates(const Applicant& applicant,
                                    const std::filesystem::path& folder);

}  // namespace hyps::cli
