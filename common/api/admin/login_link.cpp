#include "common/api/admin/login_link.hpp"

#include <algorithm>
#include <vector>

#include "common/api/admin/records.hpp"

namespace hyps {
namespace {

// The hub holds few records, so the oldest unused links make room.
void drop_old_links(client::Client& client, const Logins& logins, const std::string& name) {
  std::vector<std::string> links = logins.sessions_of(name);
  std::erase_if(links,
                [&](const auto& hash) { return !logins.sessions.at(hash).is_unused_link(); });
  links.resize(links.size() - std::min(links.size(), kMaxUnusedLinks - 1));
  for (const std::string& hash : links) (void)put_record(client, kSessionRecords + hash, {});
}

}  // namespace

Result<std::string> create_login_link(client::Client& client, const std::string& authority,
                                      const std::string& role) {
  HYPS_TRY(Records records, fetch_records(client));
  const std::string name = kLinkLogins + role;
  // Commands that run at the same time agree on this salt, and no stranger knew it while the
  // cluster was open.
  const Login login{.role = role, .salt = authority, .hash = {}, .authority = authority};
  if (records.texts[kLoginRecords + name] != dump(login)) {
    HYPS_CHECK(put_record(client, kLoginRecords + name, dump(login)));
  }
  drop_old_links(client, records.logins, name);
  const std::string token = new_secret();
  const std::string hash = hash_of_secret(token);
  const Status stored = put_record(client, kSessionRecords + hash,
                                   dump(Session{name, login.salt, records.logins.now_unix_ms()}));
  if (stored) return token;
  // A hub that cannot write reports an error, but keeps the link in memory.
  HYPS_TRY(records, fetch_records(client));
  if (records.logins.sessions.contains(hash)) return token;
  return stored.error();
}

}  // namespace hyps
