// The tokens with which machines join. The authority's folder has only the hashes of their secrets.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/enum_names.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

// Only the authority's owner can enter this folder below it.
inline constexpr const char* kJoinsFolder = "hyps-joins";
inline constexpr int kTokenHours = 24;
inline constexpr std::size_t kTokenPartDigits = 32;

// Each includes the rights of those before it.
enum class JoinZone : std::uint8_t { open, safe, control };
constexpr auto enum_names(JoinZone /*zone*/) { return std::array{"open", "safe", "control"}; }

// What the user carries to the other machine, as AUTHORITY.SECRET.
struct Token {
  std::string authority;  // The first half of the digest of the authority's key.
  std::string secret;

  static Result<Token> parse(const std::string& text);
  [[nodiscard]] std::string text() const { return authority + "." + secret; }
  [[nodiscard]] std::string id() const;
};

struct Moment {
  std::string boot;  // It identifies this start of the kernel.
  std::int64_t uptime_s = 0;
  std::int64_t unix_s = 0;

  static Moment now();
};

struct StoredToken {
  std::string hash;
  JoinZone zone = JoinZone::open;
  Moment created;
  std::int64_t lifetime_s = 0;

  [[nodiscard]] std::string id() const { return hash.substr(0, 8); }
  // A Pi's clock jumps when it is set, so the date counts only after a reboot.
  [[nodiscard]] std::int64_t seconds_left(const Moment& now) const;
};

Result<Token> create_token(const std::filesystem::path& folder, JoinZone zone, int hours,
                           const Moment& now);
// It deletes the others, so that no jump of the clock can revive them.
Result<std::vector<StoredToken>> valid_tokens(const std::filesystem::path& folder,
                                              const Moment& now);
Result<StoredToken> find_token(const std::filesystem::path& folder, const std::string& secret,
                               const Moment& now);
// `which` is a token, its ID, or "all".
Status revoke_tokens(const std::filesystem::path& folder, const std::string& which);

std::string join_command(const std::string& host, const Token& token, JoinZone zone);

}  // namespace hyps::cli
