#include "services/control/membership.hpp"

#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/text.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/pseudonym.hpp"
#include "services/control/records.hpp"

namespace hyps::control {
namespace {

namespace fs = std::filesystem;

std::string random_text() { return seal::pseudonym(seal::new_key(), {}).substr(1); }

Status make_private_folder(const fs::path& folder) {
  std::error_code error;
  fs::remove_all(folder, error);
  error = create_private_folder(folder);
  return error ? Error{ErrorKind::io, folder.string() + ": " + error.message()} : Status();
}

}  // namespace

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Membership, cluster, ledger_secret, authority_certificate,
                                   authority_key, self, initial_cluster, has_etcd_data)

std::string encode(const Membership& membership) { return nlohmann::json(membership).dump(); }

Result<Membership> decode_membership(std::string_view text) {
  try {
    return parse_json(text).get<Membership>();
  } catch (const nlohmann::json::exception&) {
    return Error{ErrorKind::corrupt, "the membership of this control node cannot be read"};
  }
}

Result<std::optional<Membership>> read_membership(const store::Store& store) {
  const auto record = store.get(kMembershipKey);
  if (!record && record.error().kind == ErrorKind::not_found) return std::optional<Membership>();
  if (!record) return record.error();
  HYPS_TRY(Membership membership, decode_membership(record->text()));
  return std::optional(std::move(membership));
}

Status write_membership(store::Store& store, const Membership& membership, store::Batch batch) {
  batch.puts.emplace_back(kMembershipKey, Blob::of(encode(membership)));
  batch.puts.emplace_back(kFormatKey, Blob::copy_of("2"));
  HYPS_CHECK(store.write(batch));
  return store.sync();
}

Result<Membership> create_cluster(const fs::path& folder, Peer self) {
  constexpr std::size_t kMaxPemBytes = 16U << 10U;
  HYPS_CHECK(make_private_folder(folder));
  HYPS_CHECK(certs::Authority::create(folder));
  HYPS_TRY(std::string certificate, read_text_file(folder / "ca.crt", kMaxPemBytes));
  HYPS_TRY(std::string key, read_text_file(folder / "ca.key", kMaxPemBytes));
  return Membership{random_text(), random_text() + random_text() + random_text(),
                    std::move(certificate), std::move(key), std::move(self)};
}

Result<http::Identity> issue_identity(const fs::path& folder, const Membership& membership) {
  constexpr int kDays = 36'500;
  HYPS_CHECK(make_private_folder(folder));
  HYPS_CHECK(write_file(folder / "ca.crt", membership.authority_certificate));
  HYPS_CHECK(write_file(folder / "ca.key", membership.authority_key));
  HYPS_CHECK(write_file(folder / "identities.json", R"({"revoked": [], "identities": {}})"));
  HYPS_TRY(certs::Authority authority, certs::Authority::open(folder));
  HYPS_CHECK(authority.issue(
      {"node", certs::kControlNode, {}, {}, {membership.self.host, "127.0.0.1"}}, kDays));
  std::error_code ignored;
  fs::remove(folder / "ca.key", ignored);  // It stays in the store, which may be encrypted.
  return http::Identity{folder / "ca.crt", folder / "node/node.crt", folder / "node/node.key"};
}

}  // namespace hyps::control
