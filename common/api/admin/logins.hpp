// The people who may log in to a closed cluster's dashboard, and their sessions. The hub stores
// only hashes of passwords and tokens.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/api/replies/json.hpp"
#include "common/base/result.hpp"

namespace hyps {

inline constexpr const char* kLoginRecords = "login/";
inline constexpr const char* kSessionRecords = "session/";
inline constexpr std::size_t kMaxSessionsPerLogin = 8;

// The links of a role share a login without a password. No person's name contains a colon.
inline constexpr const char* kLinkLogins = "link:";
inline constexpr std::size_t kMaxSessionsOfLinks = 32;
inline constexpr std::size_t kMaxUnusedLinks = 8;
inline constexpr std::int64_t kLinkLifetimeMs = 86'400'000;

struct Login {
  std::string role;
  std::string salt;  // It is new with each password.
  std::string hash;
  // The digest of the cluster's authority. Nobody can know it while the cluster is still open, so a
  // login that a stranger has stored then never works.
  std::string authority;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Login, role, salt, hash, authority)

// A link is a session that no browser has claimed yet. Claiming it changes this one record, so a
// link never leads to two sessions.
struct Session {
  std::string login;
  std::string salt;  // The login's, so that a new password ends the session.
  std::int64_t started_unix_ms = 0;
  std::string claim = {};  // The hash of the secret that the link's browser has got.

  [[nodiscard]] bool is_unused_link() const {
    return login.starts_with(kLinkLogins) && claim.empty();
  }
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Session, login, salt, started_unix_ms, claim)

struct Logins {
  std::map<std::string, Login> people;      // By name.
  std::map<std::string, Session> sessions;  // By the hash of the token.
  std::int64_t hub_clock_offset_ms = 0;     // The hub's Unix time minus this machine's steady time.

  // All machines use the hub's clock, so they agree on the age of a session.
  [[nodiscard]] std::int64_t now_unix_ms() const;
  // Forgets the logins of other authorities.
  void keep_only(const std::string& authority);
  // It is null if the session's login has been removed or has another password.
  [[nodiscard]] const Login* login_of(const Session& session) const;
  // The oldest comes first. Unused links are included.
  [[nodiscard]] std::vector<std::string> sessions_of(const std::string& name) const;
};

std::string new_password();
// These take 16 MB, and a fraction of a second.
Result<Login> make_login(const std::string& role, const std::string& password,
                         const std::string& authority);
bool has_password(const Login& login, const std::string& password);

}  // namespace hyps
