#include "services/cli/joining/admission.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/json.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/hub_side.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"

namespace hyps::cli {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(JoinRequest, secret, name, zone, claim, keys, hosts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(JoinGrant, zone, files)

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxGrantedFileBytes = 4U << 20U;

template <typename Message>
Result<Message> decode_join_message(std::string_view text) {
  try {
    return parse_json(text).get<Message>();
  } catch (const std::exception&) {
    return invalid("the other machine's message is malformed; install the same release on both");
  }
}

class Admission {
 public:
  Admission(fs::path folder, const JoinRequest& request, certs::Policy policy,
            const std::string& digest)
      : folder_(std::move(folder)),
        request_(request),
        policy_(std::move(policy)),
        authority_(digest.substr(0, kTokenPartDigits)) {}

  Result<JoinGrant> grant(JoinZone zone) {
    const std::string& name = request_.name;
    const std::string gateway = gateway_of(name);
    const bool is_safe = zone != JoinZone::open;
    HYPS_CHECK(check_owner(name, {"worker", seal::kOpenWorker}));
    if (is_safe) HYPS_CHECK(check_owner(gateway, {"gateway"}));
    HYPS_CHECK(issue(name, is_safe ? "worker" : seal::kOpenWorker));
    if (is_safe) {
      HYPS_CHECK(issue(gateway, "gateway"));
    } else if (role_of(gateway) == "gateway" && is_own(gateway)) {
      HYPS_CHECK(revoke_certificates(folder_, gateway));
    }
    if (zone == JoinZone::control) HYPS_CHECK(add_shared_files());
    return JoinGrant{zone, std::move(files_)};
  }

 private:
  [[nodiscard]] std::string role_of(const std::string& name) const {
    const auto found = policy_.users.find(name);
    return found == policy_.users.end() ? "" : found->second.role;
  }

  [[nodiscard]] std::string proof_of_key(const std::string& name) const {
    const auto key = read_text_file(folder_ / name / (name + ".key"), kMaxGrantedFileBytes);
    return key ? proof_of(*key, authority_) : "";
  }

  [[nodiscard]] fs::path claim_file(const std::string& name) const {
    return folder_ / kJoinsFolder / (name + ".claim");
  }

  // A claim covers one key, so it ends when the operator issues that name to somebody else. It has
  // no key while the certificate is being issued.
  [[nodiscard]] std::string claim_for(const std::string& key) const {
    return certs::hash_of_password(request_.claim + "\n" + key);
  }

  [[nodiscard]] bool is_own(const std::string& name) const {
    const std::string key = proof_of_key(name);
    const auto claim = read_text_file(claim_file(name), 256);
    return (claim && (*claim == claim_for(key) || *claim == claim_for(""))) ||
           (!key.empty() && std::ranges::count(request_.keys, key) > 0);
  }

  [[nodiscard]] Status check_owner(const std::string& name,
                                   const std::vector<std::string>& roles) const {
    const std::string role = role_of(name);
    if (role.empty()) return {};
    if (std::ranges::count(roles, role) == 0)
      return invalid("the name " + name + " is taken; choose another with --name");
    if (is_own(name)) return {};
    return invalid(fmt::format(
        "another machine is called {0}; choose another name with --name. If this machine replaces "
        "it, run `sudo hyps certs revoke {1}` on the first machine, and join again",
        request_.name, name));
  }

  Status issue(const std::string& name, const std::string& role) {
    HYPS_CHECK(write_file(claim_file(name), claim_for("")));
    const std::string earlier = role_of(name);
    Status issued =
        earlier.empty() || earlier == role ? Status() : revoke_certificates(folder_, name);
    if (issued) {
      const auto kind = issue_certificate(folder_, {name, role});
      if (!kind) issued = kind.error();
    }
    // After a failure, a name that is in use by another holder must not stay claimed.
    std::error_code ignored;
    if (!issued && earlier.empty()) fs::remove(claim_file(name), ignored);
    HYPS_CHECK(issued);
    HYPS_CHECK(write_file(claim_file(name), claim_for(proof_of_key(name))));
    return add_folder(name);
  }

  Status add_file(const std::string& path) {
    HYPS_TRY(files_[path], read_text_file(folder_ / path, kMaxGrantedFileBytes));
    return {};
  }

  // The folder may also have files from a revoked holder of that name, which are left out.
  Status add_folder(const std::string& name) {
    HYPS_TRY(const auto authority, certs::Authority::open(folder_));
    const auto found = authority.identities().find(name);
    if (found == authority.identities().end())
      return invalid("the first machine has no certificate for " + name);
    HYPS_CHECK(add_file(name + "/ca.crt"));
    std::vector<std::string> connections = found->second.connections;
    connections.emplace_back();
    for (const std::string& connection : connections) {
      const std::string path = name + "/" + found->second.file_name(connection);
      HYPS_CHECK(add_file(path + ".crt"));
      if (connection.empty() || certs::is_login_role(connection))
        HYPS_CHECK(add_file(path + ".key"));
    }
    return {};
  }

  Status add_shared_files() {
    std::vector<std::string> hosts;
    std::ranges::copy_if(request_.hosts, std::back_inserter(hosts), is_valid_name);
    HYPS_CHECK(renew_broker_certificate(folder_, hosts));
    for (const char* name : kSharedHolders) HYPS_CHECK(add_folder(name));
    HYPS_CHECK(add_file("ca.crt"));
    return add_file(certs::kPolicyFile);
  }

  const fs::path folder_;
  const JoinRequest& request_;
  const certs::Policy policy_;  // As it was before this request.
  const std::string authority_;
  std::map<std::string, std::string> files_;
};

}  // namespace

std::string encode(const JoinRequest& request) { return nlohmann::json(request).dump(); }
std::string encode(const JoinGrant& grant) { return nlohmann::json(grant).dump(); }

Result<JoinRequest> decode_join_request(std::string_view text) {
  return decode_join_message<JoinRequest>(text);
}

Result<JoinGrant> decode_join_grant(std::string_view text) {
  HYPS_TRY(JoinGrant grant, decode_join_message<JoinGrant>(text));
  for (const auto& [path, contents] : grant.files) {
    if (path.starts_with('/') || ("/" + path).find("/.") != std::string::npos)
      return invalid("the first machine has sent a file outside the certificates' folder");
  }
  return grant;
}

std::string proof_of(const std::string& secret, const std::string& authority) {
  return certs::hash_of_password(authority + "\n" + secret);
}

Status check_machine_name(const std::string& name) {
  HYPS_CHECK(check_holder(name));
  const auto is_in = [](const std::vector<std::string>& words, const std::string& word) {
    return std::ranges::count(words, word) > 0;
  };
  const std::vector<std::string> files{"ca", "acl", "passwords", "policy"};
  const std::vector<std::string> extensions{".crt", ".key", ".crl", ".json", ".conf"};
  if (is_in(bus::kinds_of_clients(), name) || is_in(files, name) ||
      is_in({certs::kBroker, certs::kAnonymous, certs::kSharedUser}, name) ||
      is_in(extensions, fs::path(name).extension()))
    return invalid("the name " + name + " is reserved; choose another with --name");
  return {};
}

Result<JoinGrant> admit_machine(const fs::path& folder, const JoinRequest& request,
                                const Moment& now) {
  HYPS_TRY(const StoredToken token, find_token(folder, request.secret, now));
  if (request.zone > token.zone) {
    return invalid(fmt::format(
        "this token was created with --zone {}; run `sudo hyps token create --zone {}` on the "
        "first machine",
        enum_name(token.zone), enum_name(request.zone)));
  }
  const JoinZone zone = std::max(request.zone, std::min(token.zone, JoinZone::safe));
  HYPS_CHECK(check_machine_name(request.name));
  if (zone != JoinZone::open && !is_valid_name(gateway_of(request.name)))
    return invalid("the name " + request.name + " is too long; choose another with --name");
  HYPS_TRY(certs::Policy policy, policy_of_authority(folder));
  HYPS_TRY(const std::string digest, certs::key_digest_in(folder / "ca.crt"));
  return Admission(folder, request, std::move(policy), digest).grant(zone);
}

}  // namespace hyps::cli
