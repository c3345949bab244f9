#include "common/cluster/security/policy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::certs {
namespace {

// A policy has three lines: the version, the files as JSON, and the signature of those two.
constexpr std::size_t kVersionDigits = 12;
constexpr const char* kAccessListFile = "acl";
constexpr const char* kRevocationsFile = "revoked.crl";

std::string text_or_empty(const std::filesystem::path& file) {
  const auto bytes = read_file(file, kMaxPolicyBytes);
  return bytes ? std::string(bytes->text()) : std::string();
}

}  // namespace

std::string policy_version(std::string_view policy) {
  return std::string(policy.substr(0, kVersionDigits));
}

Status write_policy(const std::filesystem::path& folder) {
  const std::string previous = policy_version(text_or_empty(folder / kPolicyFile));
  // The time lets a restored copy of the folder supersede the policies that it has missed.
  const long long version =
      std::max<long long>(std::strtoll(previous.c_str(), nullptr, 10) + 1, std::time(nullptr));
  nlohmann::json files;
  for (const char* name : {kAccessListFile, kRevocationsFile}) {
    HYPS_TRY(const Blob file, read_file(folder / name, kMaxPolicyBytes));
    files[name] = file.text();
  }
  const std::string text = fmt::format("{:0{}}\n{}\n", version, kVersionDigits, files.dump());
  HYPS_TRY(const std::string signature, sign_text(folder / "ca.key", text));
  return write_file(folder / kPolicyFile, text + signature);
}

Result<PolicyChange> install_policy(const std::filesystem::path& folder, std::string_view policy) {
  const std::string_view text = policy.substr(0, policy.rfind('\n') + 1);
  HYPS_CHECK(verify_text(folder / "ca.crt", text, policy.substr(text.size())));
  if (policy_version(policy) <= policy_version(text_or_empty(folder / kPolicyFile))) {
    return PolicyChange::none;
  }
  const auto files = parse_json_or_discard(text.substr(std::min(kVersionDigits, text.size())));
  if (!files.is_object()) return invalid("the policy has an unknown format; upgrade this machine");
  const std::string revocations = files.value(kRevocationsFile, "");
  const bool revokes = revocations != text_or_empty(folder / kRevocationsFile);
  HYPS_CHECK(write_file(folder / kRevocationsFile, revocations));
  HYPS_CHECK(write_file(folder / kAccessListFile, files.value(kAccessListFile, "")));
  HYPS_CHECK(write_file(folder / kPolicyFile, policy));
  return revokes ? PolicyChange::revocations : PolicyChange::access_list;
}

}  // namespace hyps::certs
