#include "common/cluster/security/policy.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/secure_digest.hpp"

namespace hyps::certs {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Holder, name, role, models, password_hash)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Policy, users, revoked, passwords, admits_tls_1_2)

namespace {

// A policy has three lines: the version, the JSON, and the signature of those two.
constexpr std::size_t kVersionDigits = 12;
constexpr std::size_t kMaxPolicyBytes = 4U << 20U;

std::string_view without_signature(std::string_view text) {
  return text.substr(0, text.rfind('\n') + 1);
}

}  // namespace

std::string hash_of_password(std::string_view password) {
  return seal::secure_digest_of(std::as_bytes(std::span(password))).hex();
}

std::string policy_version(std::string_view text) {
  return std::string(text.substr(0, kVersionDigits));
}

Result<std::string> read_policy_text(const std::filesystem::path& file) {
  HYPS_TRY(const Blob text, read_file(file, kMaxPolicyBytes));
  return std::string(text.text());
}

Status write_policy(const std::filesystem::path& folder, const Policy& policy) {
  const std::filesystem::path file = folder / kPolicyFile;
  const bool has_key = std::filesystem::exists(folder / "ca.key");
  const auto previous = read_policy_text(file);
  // The time lets a restored copy of the folder supersede the policies that it has missed.
  const long long version = std::max<long long>(
      previous ? std::strtoll(previous->c_str(), nullptr, 10) + 1 : 1, std::time(nullptr));
  std::string text = fmt::format("{:0{}}\n{}\n", has_key ? version : 0, kVersionDigits,
                                 nlohmann::json(policy).dump());
  if (has_key) {
    HYPS_TRY(const std::string signature, sign_text(folder / "ca.key", text));
    text += signature;
  }
  // It has no secret, and the broker and the hub may run as any user.
  const mode_t mask = ::umask(S_IWGRP | S_IWOTH);
  ::mkdir(file.parent_path().c_str(), ACCESSPERMS);
  Status written = write_file(file, text);
  ::umask(mask);
  return written;
}

Result<Policy> decode_policy(std::string_view text) {
  text = without_signature(text);
  try {
    return parse_json(text.substr(std::min(kVersionDigits, text.size()))).get<Policy>();
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, std::string("the access policy is damaged: ") + error.what()};
  }
}

Result<Policy> read_policy(const std::filesystem::path& folder) {
  HYPS_TRY(const std::string text, read_policy_text(folder / kPolicyFile));
  return decode_policy(text);
}

Result<Policy> current_policy(const std::filesystem::path& folder,
                              const std::filesystem::path& received) {
  HYPS_TRY(const std::string own, read_policy_text(folder / kPolicyFile));
  const auto other = read_policy_text(received);
  if (other && policy_version(*other) > policy_version(own)) {
    const std::string_view text = without_signature(*other);
    // A broker sees only its own copy of the authority's certificate.
    const Status is_signed =
        verify_text(folder / kBroker / "ca.crt", text, other->substr(text.size()));
    if (auto policy = is_signed ? decode_policy(*other) : is_signed.error()) return policy;
  }
  return decode_policy(own);
}

}  // namespace hyps::certs
