#include "services/cli/cluster/authority.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <set>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;
using certs::Authority;
using certs::kBroker;

// Of "worker-3", "hub", "alice".
std::string kind_by_name(const std::string& name) {
  if (name == kBroker) return kBroker;
  const auto& kinds = bus::kinds_of_clients();
  const auto kind =
      std::find_if(kinds.begin(), kinds.end(),
                   [&](const std::string& one) {  // Earlier releases made a name such as gateway2 a
                                                  // user, which must not gain rights.
                     return one != "gateway" && name.starts_with(one);
                   });
  return kind == kinds.end() ? "user" : *kind;
}

std::vector<std::string> connections_for(const certs::Identity& identity) {
  if (identity.kind != "gateway") return bus::connections_of(identity.kind);
  // A certificate's name has at most 64 characters.
  if (!is_valid_name(identity.name + "-operator")) return {};
  return {certs::kLoginRoles.begin(), certs::kLoginRoles.end()};
}

// Release 0.5.0 gave the certificates for logins names that anybody could have had before.
bool is_name_of_login(const Authority& authority, const std::string& name) {
  for (const auto& [other_name, other] : authority.identities()) {
    for (const std::string& role : other.connections) {
      if (certs::is_login_role(role) && other.common_name(role) == name) return true;
    }
  }
  return false;
}

// Adds the further connections, under names that no holder can choose. Earlier certificates remain
// valid, so a holder keeps the names that it has.
certs::Identity with_connections(const Authority& authority, certs::Identity identity) {
  const auto& all = authority.identities();
  const certs::Identity earlier =
      all.contains(identity.name) ? all.at(identity.name) : certs::Identity();
  identity.aliases = earlier.aliases;
  identity.connections = connections_for(identity);
  for (const std::string& connection : identity.connections) {
    const std::string user = bus::user_of_connection(identity.name, connection);
    if (connection == bus::kInputConnection) identity.aliases[connection] = user;
    if (certs::is_login_role(connection) && earlier.connections.empty() &&
        is_valid_name("hyps-" + user))
      identity.aliases[connection] = "hyps-" + user;
  }
  // A service's certificate must have its ID.
  const bool is_person = identity.kind == "user" || identity.kind == "home-assistant" ||
                         certs::is_login_role(identity.kind);
  if (is_person && is_name_of_login(authority, identity.name) &&
      is_valid_name("hyps-user-" + identity.name))
    identity.aliases[""] = "hyps-user-" + identity.name;
  return identity;
}

void add_login_holders(const certs::Identity& identity, std::vector<bus::Holder>& holders) {
  for (const std::string& role : identity.connections) {
    if (certs::is_login_role(role)) holders.push_back({identity.common_name(role), role});
  }
}

// Returns the hub's lines that the access list lacks. Its key must stay the same, because control
// nodes derive their secret from it.
std::string add_input_session(Authority& authority, const certs::Identity& hub,
                              std::string_view list) {
  const std::string alias = bus::user_of_connection(hub.name, bus::kInputConnection);
  if (std::ranges::count(hub.connections, bus::kInputConnection) == 0) {
    const Status added =
        authority.add_connection(hub.name, bus::kInputConnection, alias, kCertificateDays);
    if (!added) {
      fmt::print(stderr, "The broker cannot keep images for {}: {}\n", hub.name,
                 added.error().message);
      return {};
    }
  }
  const std::string user = fmt::format("\nuser {}\n", alias);
  return list.find(user) == std::string::npos ? user + "topic readwrite #\n" : "";
}

Status write_access_list(const Authority& authority) {
  std::vector<bus::Holder> holders;
  for (const auto& [name, one] : authority.identities()) {
    if (one.kind != kBroker) holders.push_back({one.common_name(""), one.kind, one.models});
    add_login_holders(one, holders);
  }
  HYPS_CHECK(write_file(authority.folder() / "acl", bus::access_list(holders)));
  return certs::write_policy(authority.folder());
}

// The given hosts, those in the broker's current certificate, and this machine's; sorted.
std::vector<std::string> broker_hosts(const Authority& authority,
                                      const std::vector<std::string>& given) {
  std::set<std::string> hosts{"localhost", "127.0.0.1", "mosquitto", "broker"};
  hosts.insert(given.begin(), given.end());
  for (const std::string& host : own_host_names()) hosts.insert(host);
  if (const auto old = authority.identities().find(kBroker); old != authority.identities().end()) {
    hosts.insert(old->second.hosts.begin(), old->second.hosts.end());
  }
  return {hosts.begin(), hosts.end()};
}

}  // namespace

Status make_authority(const fs::path& folder, std::vector<std::string> hosts, int days) {
  HYPS_TRY(Authority authority, Authority::create(folder));
  hosts = broker_hosts(authority, hosts);
  HYPS_CHECK(authority.issue({kBroker, kBroker, {}, {}, hosts}, days));
  for (const char* kind : {"hub", "manager", "voter", "gateway", "operator"}) {
    HYPS_CHECK(authority.issue(with_connections(authority, {kind, kind}), days));
  }
  // Of those who come to the page; `mosquitto_passwd` fills it.
  HYPS_CHECK(write_private_file(folder / "passwords", ""));
  return write_access_list(authority);
}

Status check_holder(const std::string& name) {
  constexpr std::array<std::string_view, 4> levels{"in", "out", "beat", "status"};
  const bool is_level = std::find(levels.begin(), levels.end(), name) != levels.end();
  // Clients of people are called hyps-… (settings.cpp).
  if (is_valid_name(name) && !is_level && !name.starts_with("hyps-")) return {};
  return Error{ErrorKind::invalid, "invalid name '" + name +
                                       "': use 1 to 64 of A-Z a-z 0-9 . _ -, and avoid the prefix "
                                       "hyps- and the topic levels in, out, beat and status"};
}

Status check_models(const bus::Holder& holder) {
  if (holder.models.empty() || holder.kind == "user") return {};
  return invalid("only a user can be restricted to a model, and " + holder.name +
                 " would have the role " + holder.kind +
                 ", which reaches all models; issue it as a user, or leave out the model");
}

Result<std::string> issue_certificate(const fs::path& folder, certs::Identity identity, int days) {
  HYPS_CHECK(check_holder(identity.name));
  HYPS_TRY(Authority authority, Authority::open(folder));
  if (identity.kind.empty()) identity.kind = kind_by_name(identity.name);
  if (identity.kind == kBroker) identity.hosts = broker_hosts(authority, identity.hosts);
  HYPS_CHECK(check_models({identity.name, identity.kind, identity.models}));
  identity = with_connections(authority, identity);
  if (identity.aliases.contains(""))
    fmt::print(stderr, "A gateway has that name, so write {} in this holder's topics.\n",
               identity.common_name(""));
  HYPS_CHECK(authority.issue(identity, days));
  HYPS_CHECK(write_access_list(authority));
  return identity.kind;
}

Result<bool> renew_broker_certificate(const fs::path& folder) {
  if (!fs::exists(folder / "ca.key")) return false;  // The operator keeps it elsewhere.
  HYPS_TRY(Authority authority, Authority::open(folder));
  const auto hosts = broker_hosts(authority, {});
  const auto old = authority.identities().find(kBroker);
  if (old != authority.identities().end() && old->second.hosts == hosts) return false;
  HYPS_CHECK(authority.issue({kBroker, kBroker, {}, {}, hosts}, kCertificateDays));
  return true;
}

Result<std::string> upgrade_certificates(const fs::path& folder) {
  if (std::error_code ignored; !fs::exists(folder / "ca.key", ignored)) return std::string();
  HYPS_TRY(Authority authority, Authority::open(folder));
  std::vector<bus::Holder> holders;
  HYPS_TRY(const Blob list, read_file(folder / "acl", certs::kMaxPolicyBytes));
  std::string sessions;
  for (auto identities = authority.identities(); auto& [name, identity] : identities) {
    if (!check_models({name, identity.kind, identity.models})) {
      fmt::print(stderr,
                 "The {0} {1} reaches all models in spite of --model. To stop that, run `hyps "
                 "certs revoke {1}`.\n",
                 identity.kind, name);
    }
    if (identity.kind == "hub") sessions += add_input_session(authority, identity, list.text());
    if (identity.kind != "gateway") continue;
    if (identity.connections.empty() && !connections_for(identity).empty()) {
      identity = with_connections(authority, identity);
      if (const Status issued = authority.issue(identity, kCertificateDays); !issued) {
        fmt::print(stderr, "Nobody can log in at {}: {}\n", name, issued.error().message);
        continue;
      }
    }
    add_login_holders(identity, holders);
  }
  std::erase_if(holders, [&](const bus::Holder& holder) {
    return list.text().find("\nuser " + holder.name + "\n") != std::string::npos;
  });
  const std::string added = bus::access_list(holders);
  return added.substr(added.find('\n') + 1) + sessions;
}

Status revoke_certificates(const fs::path& folder, const std::string& name) {
  HYPS_TRY(Authority authority, Authority::open(folder));
  HYPS_CHECK(authority.revoke(name));
  return write_access_list(authority);
}

}  // namespace hyps::cli
