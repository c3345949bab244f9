#include "services/cli/cluster/authority.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <set>

#include "common/api/admin/logins.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/cli/cluster/passwords.hpp"
#include "services/cli/cluster/stored_access_list.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/listeners.hpp"
#include "services/cli/local/settings.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;
using certs::Authority;
using certs::kBroker;

constexpr std::size_t kMaxSettingsBytes = 1U << 20U;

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

Status check_models(const certs::Holder& holder) {
  for (const std::string& model : holder.models) {
    if (!is_valid_name(model)) return invalid("'" + model + "' is not the name of a model");
  }
  if (holder.models.empty() || holder.role == "user") return {};
  return invalid("only a user can be restricted to a model, and " + holder.name +
                 " would have the role " + holder.role +
                 ", which reaches all models; issue it as a user, or leave out the model");
}

// A certificate and a password with the same name are one user.
Status check_same_user(const certs::Holder& known, const certs::Holder& added) {
  if (known.role == added.role && known.models == added.models) return {};
  return invalid(
      fmt::format("{} already has the role {}{}; revoke that first, or choose another name",
                  added.name, known.role, known.role == added.role ? " with other models" : ""));
}

// Writes the policy with the folder's certificates and passwords, after `change` has had its say.
template <typename Change>
Status update_policy(const fs::path& folder, certs::Policy policy, const Change& change) {
  // The authority locks the folder itself.
  const Descriptor lock(::open((folder / "ca.key").c_str(), O_RDONLY | O_CLOEXEC));
  ::flock(lock.number(), LOCK_EX);
  HYPS_TRY(ClientPasswords passwords, read_passwords(folder));
  HYPS_CHECK(change(passwords));
  HYPS_TRY(const Authority authority, Authority::open(folder));
  policy.revoked = {authority.revoked().begin(), authority.revoked().end()};
  policy.users.clear();
  for (const auto& [name, one] : authority.identities()) {
    if (one.kind == kBroker) continue;
    // Earlier releases ignored the models of other roles.
    const certs::Holder holder{one.common_name(""), one.kind,
                               one.kind == "user" ? one.models : std::vector<std::string>()};
    policy.users[holder.name] = holder;
    for (const std::string& connection : one.connections) {
      const std::string user = one.common_name(connection);
      policy.users[user] =
          certs::is_login_role(connection) ? certs::Holder{user, connection} : holder;
    }
  }
  for (const auto& [name, one] : passwords)
    policy.users[name] = {name, one.role, one.models, certs::hash_of_password(one.password)};
  if (const auto old = certs::read_policy(folder); old && *old == policy) return {};
  return certs::write_policy(folder, policy);
}

Status update_policy(const fs::path& folder, const certs::Policy& policy) {
  return update_policy(folder, policy, [](const ClientPasswords&) { return Status(); });
}

bool has_key(const fs::path& folder) {
  std::error_code ignored;
  return fs::exists(folder / "ca.key", ignored);
}

Result<certs::Policy> policy_to_change(const fs::path& folder) {
  HYPS_TRY(certs::Policy policy, policy_of_authority(folder));
  if (has_key(folder)) return policy;
  return Error{
      ErrorKind::not_found,
      folder.string() + " has no ca.key; run this on the first machine, or restore that file"};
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

Status create_authority(const fs::path& folder, const AccessChoices& choices) {
  HYPS_TRY(Authority authority,
           fs::exists(folder / "ca.crt") ? Authority::open(folder) : Authority::create(folder));
  HYPS_CHECK(authority.issue({kBroker, kBroker, {}, {}, broker_hosts(authority, choices.hosts)},
                             choices.days));
  for (const char* kind : {"hub", "manager", "voter", "gateway", "operator"})
    HYPS_CHECK(authority.issue(with_connections(authority, {kind, kind}), choices.days));
  return {};
}

// Issues the certificates that the services of an earlier release did not have.
Status add_missing_certificates(const fs::path& folder) {
  HYPS_TRY(Authority authority, Authority::open(folder));
  for (auto identities = authority.identities(); auto& [name, identity] : identities) {
    if (!check_models({name, identity.kind, identity.models})) {
      fmt::print(stderr,
                 "The {0} {1} reaches all models in spite of --model. To stop that, run `hyps "
                 "certs revoke {1}`.\n",
                 identity.kind, name);
    }
    Status added;
    // The hub's key must stay the same, because control nodes derive their secret from it.
    if (identity.kind == "hub" &&
        std::ranges::count(identity.connections, bus::kInputConnection) == 0) {
      added = authority.add_connection(name, bus::kInputConnection,
                                       bus::user_of_connection(name, bus::kInputConnection),
                                       kCertificateDays);
    }
    if (identity.kind == "gateway" && identity.connections.empty() &&
        !connections_for(identity).empty())
      added = authority.issue(with_connections(authority, identity), kCertificateDays);
    if (!added) fmt::print(stderr, "{} lacks a certificate: {}\n", name, added.error().message);
  }
  return {};
}

Status apply_choices(const AccessChoices& choices, certs::Policy& policy) {
  if (choices.passwords == certs::Passwords::plain && policy.passwords != certs::Passwords::plain)
    return invalid("this cluster is secure, and cannot return to passwords without TLS");
  policy.passwords = choices.passwords.value_or(policy.passwords);
  policy.admits_tls_1_2 = choices.admits_tls_1_2.value_or(policy.admits_tls_1_2);
  return {};
}

Status give_passwords(const fs::path& folder, const AccessChoices& choices, bool is_first) {
  if (is_first) {
    if (const Status added = add_client(folder, {certs::kSharedUser, "user"}); !added)
      fmt::print(stderr, "Clients have no password yet: {}\n", added.error().message);
  }
  if (choices.admits_anonymous == true) return add_client(folder, {certs::kAnonymous, ""});
  if (choices.admits_anonymous != false) return {};
  const Status revoked = revoke_client(folder, certs::kAnonymous);
  return revoked || revoked.error().kind == ErrorKind::not_found ? Status() : revoked;
}

}  // namespace

Status prepare_authority(const fs::path& folder, const AccessChoices& choices) {
  const bool has_list = fs::is_regular_file(folder / kAccessListFile);
  const bool has_policy = fs::exists(folder / certs::kPolicyFile);
  certs::Policy policy{.passwords = choices.passwords.value_or(certs::Passwords::none)};
  if (has_policy || has_list) {
    HYPS_TRY(policy, has_policy ? certs::read_policy(folder) : policy_of_access_list(folder));
  } else if (!fs::exists(folder / "operator/operator.crt")) {  // That is written last.
    HYPS_CHECK(create_authority(folder, choices));
  }
  const certs::Policy before = policy;
  HYPS_CHECK(apply_choices(choices, policy));
  if (has_key(folder)) {
    HYPS_CHECK(add_missing_certificates(folder));
    HYPS_CHECK(update_policy(folder, policy));
  } else if (!has_policy) {
    HYPS_CHECK(certs::write_policy(folder, before));
  }
  if (has_list) remove_access_list(folder);
  if (!has_key(folder) && policy != before) return policy_to_change(folder).error();
  if (!has_key(folder)) return {};
  // A password that has been revoked stays so.
  const bool is_first = policy.passwords != certs::Passwords::none && !has_passwords(folder);
  return give_passwords(folder, choices, is_first);
}

Status check_certificate_outputs(const fs::path& folder, const std::vector<std::string>& holders,
                                 const std::vector<std::string>& files) {
  const auto name = certs::name_in(folder / "ca.crt");
  if (name && (*name == "hyps" || name->starts_with("hyps "))) return {};
  HYPS_CHECK(check_derived_output(folder / "ca.crt"));
  for (const std::string& file : files) HYPS_CHECK(check_derived_output(folder / file));
  for (const std::string& holder : holders)
    HYPS_CHECK(check_certificate_outputs(folder / holder, {}, {holder + ".crt", holder + ".key"}));
  return {};
}

Result<bool> write_broker_settings(const fs::path& folder, const fs::path& base) {
  const fs::path plugin = broker::find_plugin();
  if (plugin.empty())
    return Error{ErrorKind::not_found, fmt::format("{} is not installed", broker::kPluginFile)};
  HYPS_TRY(const certs::Policy policy, policy_of_authority(folder));
  HYPS_TRY(const std::string text, read_text_file(base, kMaxSettingsBytes));
  HYPS_TRY(const std::string closed, closed_settings(text, fs::absolute(folder), plugin, policy));
  const auto old = read_text_file(folder / "mosquitto.conf", kMaxSettingsBytes);
  if (old && *old == closed) return false;
  HYPS_CHECK(write_file(folder / "mosquitto.conf", closed));
  return true;
}

Result<certs::Policy> policy_of_authority(const fs::path& folder) {
  auto policy = certs::read_policy(folder);
  if (policy || policy.error().kind != ErrorKind::not_found) return policy;
  if (fs::exists(folder / "ca.crt"))
    return invalid(folder.string() +
                   " is from an earlier release; run `hyps certs upgrade`, and restart the broker");
  return Error{ErrorKind::not_found,
               folder.string() +
                   " has no certificate authority. A cluster that listens only on loopback needs "
                   "no credentials; otherwise, run this on the first machine"};
}

Result<int> broker_port_in(const fs::path& folder) {
  HYPS_TRY(const std::string text, read_text_file(folder / "mosquitto.conf", kMaxSettingsBytes));
  return listener_port(text);
}

Status check_holder(const std::string& name) {
  constexpr std::array<std::string_view, 4> levels{"in", "out", "beat", "status"};
  const bool is_level = std::find(levels.begin(), levels.end(), name) != levels.end();
  // The dashboard's sessions and the policy's folder are called hyps-….
  if (is_valid_name(name) && !is_level && !name.starts_with("hyps-")) return {};
  return Error{ErrorKind::invalid, "invalid name '" + name +
                                       "': use 1 to 64 of A-Z a-z 0-9 . _ -, and avoid the prefix "
                                       "hyps- and the topic levels in, out, beat and status"};
}

Result<std::string> issue_certificate(const fs::path& folder, certs::Identity identity, int days) {
  HYPS_CHECK(check_holder(identity.name));
  HYPS_TRY(const certs::Policy policy, policy_to_change(folder));
  HYPS_TRY(Authority authority, Authority::open(folder));
  if (identity.kind.empty()) identity.kind = kind_by_name(identity.name);
  if (identity.kind == kBroker) identity.hosts = broker_hosts(authority, identity.hosts);
  const certs::Holder holder{identity.name, identity.kind, identity.models};
  HYPS_CHECK(check_models(holder));
  identity = with_connections(authority, identity);
  std::vector<std::string> connections = identity.connections;
  connections.emplace_back();
  for (const std::string& connection : connections) {
    const auto known = policy.users.find(identity.common_name(connection));
    if (known != policy.users.end() && !known->second.password_hash.empty())
      HYPS_CHECK(check_same_user(known->second, holder));
  }
  if (identity.aliases.contains(""))
    fmt::print(stderr, "A gateway has that name, so write {} in this holder's topics.\n",
               identity.common_name(""));
  HYPS_CHECK(authority.issue(identity, days));
  HYPS_CHECK(update_policy(folder, policy));
  return identity.kind;
}

Result<bool> renew_broker_certificate(const fs::path& folder,
                                      const std::vector<std::string>& hosts) {
  if (!has_key(folder)) return false;  // The operator keeps it elsewhere.
  HYPS_TRY(Authority authority, Authority::open(folder));
  const auto all = broker_hosts(authority, hosts);
  const auto old = authority.identities().find(kBroker);
  if (old != authority.identities().end() && old->second.hosts == all) return false;
  HYPS_CHECK(authority.issue({kBroker, kBroker, {}, {}, all}, kCertificateDays));
  return true;
}

Status revoke_certificates(const fs::path& folder, const std::string& name) {
  HYPS_TRY(const certs::Policy policy, policy_to_change(folder));
  HYPS_TRY(Authority authority, Authority::open(folder));
  HYPS_CHECK(authority.revoke(name));
  return update_policy(folder, policy);
}

Status add_client(const fs::path& folder, certs::Holder holder) {
  HYPS_CHECK(check_holder(holder.name));
  HYPS_TRY(const certs::Policy policy, policy_to_change(folder));
  if (policy.passwords == certs::Passwords::none) {
    return invalid(
        "this cluster admits only certificates. To add a port for passwords, repeat `sudo hyps "
        "init` or `deploy/cluster.sh up`");
  }
  const auto known = policy.users.find(holder.name);
  const bool is_known = known != policy.users.end();
  // A certificate's role is never assumed, because that might be an operator's.
  if (is_known && !known->second.password_hash.empty() && holder.role.empty() &&
      holder.models.empty())
    return {};
  if (holder.role.empty()) holder.role = holder.name == "home-assistant" ? holder.name : "user";
  if (holder.name == certs::kAnonymous && holder.role != "user")
    return invalid("clients without a password can have only the role user");
  HYPS_CHECK(check_models(holder));
  if (is_known) HYPS_CHECK(check_same_user(known->second, holder));
  return update_policy(folder, policy, [&](ClientPasswords& passwords) {
    passwords.try_emplace(holder.name, ClientPassword{holder.role, holder.models, new_password()});
    return write_passwords(folder, passwords);
  });
}

Status revoke_client(const fs::path& folder, const std::string& name) {
  HYPS_TRY(const certs::Policy policy, policy_to_change(folder));
  return update_policy(folder, policy, [&](ClientPasswords& passwords) -> Status {
    if (passwords.erase(name) > 0) return write_passwords(folder, passwords);
    return Error{ErrorKind::not_found, name + " has no password; see `hyps access list`"};
  });
}

}  // namespace hyps::cli
