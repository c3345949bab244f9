// hyps login: the people who may log in to a closed cluster's dashboard.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "common/api/admin/records.hpp"
#include "common/cluster/security/certs.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct LoginOptions {
  std::string name;
  std::string role = "guest";
  bool reads_password = false;
};

struct StoredLogins {
  std::unique_ptr<Client> client;
  std::string authority;
  Logins logins;
};

Result<StoredLogins> fetch_logins(const Cli& cli) {
  HYPS_TRY(const std::string file, trusted_authority(cli));
  if (file.empty()) {
    return invalid(
        "logins need a closed cluster and an operator's certificate; run this on the first machine "
        "of one from `deploy/cluster.sh up` or `sudo hyps init`");
  }
  HYPS_TRY(auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(std::string authority, certs::key_digest_in(file));
  HYPS_TRY(auto records, fetch_records(*client));
  records.logins.keep_only(authority);
  return StoredLogins{std::move(client), std::move(authority), std::move(records.logins)};
}

Status end_sessions(const StoredLogins& stored, const std::string& name) {
  Status status;  // A session ends even if the hub cannot store that, so the others are tried too.
  for (const std::string& hash : stored.logins.sessions_of(name)) {
    const auto reply = put_record(*stored.client, kSessionRecords + hash, {});
    if (!reply) status = reply.error();
  }
  return status;
}

Result<std::string> read_password() {
  std::string password;
  std::getline(std::cin, password);
  if (password.ends_with('\r')) password.pop_back();
  if (password.size() >= 8 && password.size() <= 256) return password;
  return invalid("the password on standard input must have 8 to 256 characters");
}

Result<int> create_login(const Cli& cli, const LoginOptions& options) {
  if (!is_valid_name(options.name))
    return invalid("a login's name is 1 to 64 of A-Z a-z 0-9 . _ -");
  HYPS_TRY(const std::string password, options.reads_password ? read_password() : new_password());
  HYPS_TRY(const StoredLogins stored, fetch_logins(cli));
  HYPS_TRY(const auto login, make_login(options.role, password, stored.authority));
  HYPS_CHECK(put_record(*stored.client, kLoginRecords + options.name, dump(login)));
  if (!options.reads_password) {
    fmt::print("{}\n", cli.json() ? nlohmann::json{{"password", password}}.dump() : password);
  }
  HYPS_CHECK(end_sessions(stored, options.name));
  fmt::print(stderr, "{} can now log in with the role {}. The password cannot be shown again.\n",
             options.name, options.role);
  return kOk;
}

Result<int> list_logins(const Cli& cli) {
  HYPS_TRY(const StoredLogins stored, fetch_logins(cli));
  Table table({"LOGIN", "ROLE", "SESSIONS", "UNUSED LINKS"});
  auto all = nlohmann::json::array();
  for (const auto& [name, login] : stored.logins.people) {
    const auto hashes = stored.logins.sessions_of(name);
    const auto links = std::ranges::count_if(
        hashes, [&](const auto& hash) { return stored.logins.sessions.at(hash).is_unused_link(); });
    const auto sessions = std::ssize(hashes) - links;
    const bool has_links = name.starts_with(kLinkLogins);
    table.add(
        {name, login.role, std::to_string(sessions), has_links ? std::to_string(links) : "-"});
    all.push_back({{"name", name}, {"role", login.role}, {"sessions", sessions}});
    if (has_links) all.back()["unused_links"] = links;
  }
  fmt::print("{}", cli.json() ? indented(all) + "\n" : table.text());
  return kOk;
}

Result<int> log_out(const Cli& cli, const std::string& name, bool removes_login) {
  HYPS_TRY(const StoredLogins stored, fetch_logins(cli));
  if (!stored.logins.people.contains(name)) {
    return Error{ErrorKind::not_found, "no login is called '" + name + "'; see `hyps login list`"};
  }
  if (removes_login) {
    HYPS_CHECK(put_record(*stored.client, kLoginRecords + name, {}));
  }
  HYPS_CHECK(end_sessions(stored, name));
  fmt::print("{} is {}\n", name, removes_login ? "removed" : "logged out everywhere");
  return kOk;
}

}  // namespace

void add_login(Cli& cli) {
  auto options = std::make_shared<LoginOptions>();
  const Arguments verb =
      cli.add_verb("login", "Manage who may log in to the dashboard of a closed cluster", true);
  verb.require_verb();
  verb.global_options();
  const auto named = [&](const char* name, const char* summary) {
    Arguments part = verb.verb(name, summary);
    part.option("name", &options->name, "Name of the login").required();
    return part;
  };
  const Arguments adding = named("add", "Create or replace a login, and print its password");
  adding.option("--as", &options->role, "An operator may use the actions, and a guest only watches")
      .one_of({certs::kLoginRoles.begin(), certs::kLoginRoles.end()})
      .show_default();
  adding.flag("--password-stdin", &options->reads_password,
              "Read the password from standard input instead of generating one");
  cli.when_given(adding, [&cli, options] { return create_login(cli, *options); });
  cli.when_given(verb.verb("list", "List the logins, their roles and their stored sessions"),
                 [&cli] { return list_logins(cli); });
  cli.when_given(named("revoke",
                       "End the sessions of a login, which keeps its password. Those of the links "
                       "belong to link:operator"),
                 [&cli, options] { return log_out(cli, options->name, false); });
  cli.when_given(named("remove", "Remove a login, and end its sessions"),
                 [&cli, options] { return log_out(cli, options->name, true); });
}

}  // namespace hyps::cli
