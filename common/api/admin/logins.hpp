// The people who may log in to a secured cluster's dashboard, and their sessions. The hub stores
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

struct Login {
  std::string role;
  std::string salt;  // It is new with each password.
  std::string hash;
  // The digest of the cluster's authority. Nobody can know it while the cluster is still open, so a
  // login that a stranger has stored then never works.
  std::string authority;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Login, role, salt, hash, authority)

struct Session {
  std::string login;
  std::string salt;  // The login's, so that a new password ends the session.
  std::int64_t started_unix_ms = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Session, login, salt, started_unix_ms)

struct Logins {
  std::map<std::string, Login> people;      // By name.
  std::map<std::string, Session> sessions;  // By the hash of the token.
  std::int64_t hub_clock_offset_ms = 0;     // The hub's Unix time minus this machine's steady time.

  // Forgets the logins of other authorities.
  void keep_only(const std::string& authority);
  // It is null if the session's login has been removed or has another password.
  [[nodiscard]] const Login* login_of(const Session& session) const;
  // The oldest comes first.
  [[nodiscard]] std::vector<std::string> sessions_of(const std::string& name) const;
};

std::string new_password();
// These take 16 MB, and a fraction of a second.
Result<Login> make_login(const std::string& role, const std::string& password,
                         const std::string& authority);
bool has_password(const Login& login, const std::string& password);

}  // namespace hyps
