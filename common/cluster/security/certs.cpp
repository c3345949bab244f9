#include "common/cluster/security/certs.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <utility>

#include "common/base/descriptor.hpp"
#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/json.hpp"

namespace hyps::certs {

namespace {

namespace fs = std::filesystem;
using nlohmann::json;

constexpr std::size_t kMaxFile = 4U << 20U;
constexpr long kVersion3 = 2;  // as X.509 counts
constexpr int kSerialBits = 127;
constexpr int kAuthorityDays = 36'500;
// 2026-12-01. A clock that shows an earlier time has not been set.
constexpr std::time_t kEarliestPlausibleTime = 1'796'083'200;
constexpr mode_t kOwnerOnly = 0077;
constexpr mode_t kAndGroup = 0027;  // the services', to whom /etc/hyps gives its files

template <auto free>
struct Freer {
  template <typename T>
  void operator()(T* object) const {
    free(object);
  }
};
using Key = std::unique_ptr<EVP_PKEY, Freer<EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, Freer<X509_free>>;
using Crl = std::unique_ptr<X509_CRL, Freer<X509_CRL_free>>;
using Number = std::unique_ptr<BIGNUM, Freer<BN_free>>;
using DigestContext = std::unique_ptr<EVP_MD_CTX, Freer<EVP_MD_CTX_free>>;
using Memory = std::unique_ptr<BIO, Freer<BIO_free_all>>;

Error failed(const std::string& what) {
  std::array<char, 256> why{};
  ERR_error_string_n(ERR_get_error(), why.data(), why.size());
  return {ErrorKind::io, fmt::format("cannot {}: {}", what, why.data())};
}

Memory bytes_of(const Blob& file) {
  return Memory(BIO_new_mem_buf(file.data(), static_cast<int>(file.size())));
}

// What `write` puts into it, as text.
template <typename Write>
Result<std::string> pem(const Write& write) {
  const Memory memory(BIO_new(BIO_s_mem()));
  if (!memory || write(memory.get()) != 1) return failed("write a certificate");
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return std::string(text, static_cast<std::size_t>(size));
}

Status write_key(const fs::path& path, EVP_PKEY* key, mode_t mask) {
  HYPS_TRY(const std::string text, pem([&](BIO* to) {
             return PEM_write_bio_PKCS8PrivateKey(to, key, nullptr, nullptr, 0, nullptr, nullptr);
           }));
  const mode_t before = ::umask(mask);
  Status written = write_file(path, text);
  ::umask(before);
  return written;
}

Status write_certificate(const fs::path& path, X509* certificate) {
  HYPS_TRY(const std::string text,
           pem([&](BIO* to) { return PEM_write_bio_X509(to, certificate); }));
  return write_file(path, text);
}

Result<Certificate> read_certificate(const fs::path& path) {
  HYPS_TRY(const Blob file, read_file(path, kMaxFile));
  Certificate certificate(PEM_read_bio_X509(bytes_of(file).get(), nullptr, nullptr, nullptr));
  if (!certificate) return Error{ErrorKind::corrupt, path.string() + " holds no certificate"};
  return certificate;
}

Result<Key> read_key(const fs::path& path) {
  HYPS_TRY(const Blob file, read_file(path, kMaxFile));
  Key key(PEM_read_bio_PrivateKey(bytes_of(file).get(), nullptr, nullptr, nullptr));
  if (!key) return Error{ErrorKind::corrupt, path.string() + " holds no key"};
  return key;
}

Status extend(X509* certificate, X509* issuer, int what, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str());
  if (extension == nullptr) return failed("write " + value + " into a certificate");
  const bool added = X509_add_ext(certificate, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added ? Status() : failed("extend a certificate");
}

void add_to_name(X509_NAME* name, const char* what, const std::string& text) {
  X509_NAME_add_entry_by_txt(name, what, MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1, 0);
}

// Unsigned, from 1970 to `days` from now.
Result<Certificate> new_certificate(EVP_PKEY* key, const std::string& name, const std::string& kind,
                                    int days) {
  std::time_t now = std::max(std::time(nullptr), kEarliestPlausibleTime);
  Certificate made(X509_new());
  const Number serial(BN_new());
  const bool is_made = made && serial && X509_set_version(made.get(), kVersion3) == 1 &&
                       BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
                       BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made.get())) &&
                       ASN1_TIME_set(X509_getm_notBefore(made.get()), 0) != nullptr &&
                       X509_time_adj_ex(X509_getm_notAfter(made.get()), days, 0, &now) &&
                       X509_set_pubkey(made.get(), key) == 1;
  if (!is_made) return failed("make a certificate");
  add_to_name(X509_get_subject_name(made.get()), "O", "hyps");
  if (!kind.empty()) add_to_name(X509_get_subject_name(made.get()), "OU", kind);
  add_to_name(X509_get_subject_name(made.get()), "CN", name);
  HYPS_CHECK(extend(made.get(), made.get(), NID_subject_key_identifier, "hash"));
  return made;
}

std::string serial_text(const ASN1_INTEGER* number) {
  const Number serial(ASN1_INTEGER_to_BN(number, nullptr));
  char* digits = BN_bn2hex(serial.get());
  std::string text = digits;
  OPENSSL_free(digits);
  return text;
}

std::string alternative_names(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    const bool is_address = host.find_first_not_of("0123456789.") == std::string::npos ||
                            host.find(':') != std::string::npos;
    names += fmt::format("{}{}:{}", names.empty() ? "" : ",", is_address ? "IP" : "DNS", host);
  }
  return names;
}

// What stands in its certificates.
std::vector<std::string> names_of(const Identity& identity) {
  std::vector<std::string> names{identity.common_name("")};
  for (const auto& more : identity.connections) names.push_back(identity.common_name(more));
  return names;
}

// One process at a time changes what is in the folder.
[[nodiscard]] Descriptor lock_folder(const fs::path& folder) {
  Descriptor lock(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
  ::flock(lock.number(), LOCK_EX);
  return lock;
}

struct Signer {
  Certificate certificate;
  Key key;
};

Result<Signer> signer_in(const fs::path& folder) {
  HYPS_TRY(Certificate certificate, read_certificate(folder / "ca.crt"));
  HYPS_TRY(Key key, read_key(folder / "ca.key"));
  return Signer{std::move(certificate), std::move(key)};
}

// Strict verifiers require a key identifier, which authorities of release 0.2.0 lack. The key and
// the name stay the same, so certificates and copies of ca.crt that are in use remain valid.
Status add_key_identifier(const fs::path& folder) {
  HYPS_TRY(const Signer signer, signer_in(folder));
  X509* ca = signer.certificate.get();
  if (X509_get_ext_by_NID(ca, NID_subject_key_identifier, -1) >= 0) return {};
  HYPS_CHECK(extend(ca, ca, NID_subject_key_identifier, "hash"));
  if (X509_sign(ca, signer.key.get(), EVP_sha256()) == 0) return failed("sign");
  return write_certificate(folder / "ca.crt", ca);
}

Result<Certificate> sign(const Signer& signer, EVP_PKEY* key, const std::string& name,
                         const Identity& identity, int days) {
  HYPS_TRY(Certificate made, new_certificate(key, name, identity.kind, days));
  X509* ca = signer.certificate.get();
  X509_set_issuer_name(made.get(), X509_get_subject_name(ca));
  const bool is_peer = identity.kind == kControlNode;
  const bool is_server = is_peer || identity.kind == kBroker;
  const char* usage = is_peer ? "serverAuth,clientAuth" : is_server ? "serverAuth" : "clientAuth";
  HYPS_CHECK(extend(made.get(), ca, NID_basic_constraints, "critical,CA:FALSE"));
  HYPS_CHECK(extend(made.get(), ca, NID_key_usage, "critical,digitalSignature"));
  HYPS_CHECK(extend(made.get(), ca, NID_ext_key_usage, usage));
  HYPS_CHECK(extend(made.get(), ca, NID_authority_key_identifier, "keyid:always"));
  if (is_server && !identity.hosts.empty()) {
    HYPS_CHECK(extend(made.get(), ca, NID_subject_alt_name, alternative_names(identity.hosts)));
  }
  if (X509_sign(made.get(), signer.key.get(), EVP_sha256()) == 0) return failed("sign");
  return made;
}

}  // namespace

bool is_login_role(const std::string& role) { return std::ranges::count(kLoginRoles, role) > 0; }

Result<Authority> Authority::create(const fs::path& folder) {
  if (fs::exists(folder / "ca.crt")) {
    return Error{ErrorKind::invalid, folder.string() + " has certificates already"};
  }
  std::error_code error;
  fs::create_directories(folder, error);
  if (error) return Error{ErrorKind::io, folder.string() + ": " + error.message()};
  const Key key(EVP_EC_gen("P-256"));
  if (!key) return failed("make a key");
  // Firefox finds an authority by its name, so it would confuse two clusters.
  const std::string name = fmt::format("hyps {:08x}", std::random_device()());
  HYPS_TRY(const Certificate made, new_certificate(key.get(), name, {}, kAuthorityDays));
  X509* ca = made.get();
  X509_set_issuer_name(ca, X509_get_subject_name(ca));
  HYPS_CHECK(extend(ca, ca, NID_basic_constraints, "critical,CA:TRUE,pathlen:0"));
  HYPS_CHECK(extend(ca, ca, NID_key_usage, "critical,keyCertSign,cRLSign"));
  if (X509_sign(ca, key.get(), EVP_sha256()) == 0) return failed("sign");
  HYPS_CHECK(write_key(folder / "ca.key", key.get(), kOwnerOnly));
  HYPS_CHECK(write_certificate(folder / "ca.crt", ca));
  Authority authority(folder);
  HYPS_CHECK(authority.save());
  return authority;
}

Result<Authority> Authority::open(const fs::path& folder) {
  Authority authority(folder);
  HYPS_CHECK(authority.load());
  return authority;
}

Status Authority::load() {
  const fs::path path = folder_ / "identities.json";
  HYPS_TRY(const Blob file, read_file(path, kMaxFile));
  identities_.clear();
  serials_.clear();
  try {
    const json all = parse_json(file.text());
    revoked_ = all.at("revoked").get<std::vector<std::string>>();
    for (const auto& [name, one] : all.at("identities").items()) {
      identities_[name] = {name, one.at("kind"), one.at("connections"), one.at("models"),
                           one.at("hosts")};
      if (one.contains("aliases")) one.at("aliases").get_to(identities_[name].aliases);
      serials_[name] = one.at("serials").get<std::vector<std::string>>();
    }
  } catch (const json::exception& error) {
    return Error{ErrorKind::corrupt, path.string() + ": " + error.what()};
  }
  return {};
}

Status Authority::save() const {
  json all{{"revoked", revoked_}, {"identities", json::object()}};
  for (const auto& [name, one] : identities_) {
    all["identities"][name] = {{"kind", one.kind},
                               {"connections", one.connections},
                               {"models", one.models},
                               {"hosts", one.hosts},
                               {"serials", serials_.at(name)}};
    if (!one.aliases.empty()) all["identities"][name]["aliases"] = one.aliases;
  }
  return write_file(folder_ / "identities.json", all.dump(2) + "\n");
}

Status Authority::issue(const Identity& identity, int days) {
  if (!is_valid_name(identity.name)) {
    return Error{ErrorKind::invalid,
                 "'" + identity.name + "' is not a valid name: use 1 to 64 of A-Z a-z 0-9 . _ -"};
  }
  const Descriptor lock = lock_folder(folder_);
  HYPS_CHECK(load());
  const std::vector<std::string> names = names_of(identity);
  for (const auto& [name, other] : identities_) {
    const auto taken = names_of(other);
    const bool is_taken =
        std::find_first_of(names.begin(), names.end(), taken.begin(), taken.end()) != names.end();
    if ((is_taken || name == identity.name) &&
        (name != identity.name || other.kind != identity.kind)) {
      return Error{
          ErrorKind::invalid,
          fmt::format("{} conflicts with the {} {}; revoke that first, or choose another name",
                      identity.name, other.kind, name)};
    }
  }
  HYPS_CHECK(add_key_identifier(folder_));
  HYPS_TRY(const Signer signer, signer_in(folder_));
  const fs::path folder = folder_ / identity.name;
  std::error_code error;
  fs::create_directories(folder, error);
  if (error) return Error{ErrorKind::io, folder.string() + ": " + error.message()};
  const Key key(EVP_EC_gen("P-256"));
  if (!key) return failed("make a key");
  std::vector<Certificate> made;
  std::vector<std::string> connections = identity.connections;
  connections.insert(connections.begin(), "");
  for (const std::string& connection : connections) {
    Identity holder = identity;
    if (is_login_role(connection)) holder.kind = connection;
    HYPS_TRY(made.emplace_back(),
             sign(signer, key.get(), identity.common_name(connection), holder, days));
    serials_[identity.name].push_back(subject_of(*made.back()).serial);
  }
  identities_[identity.name] = identity;
  HYPS_CHECK(save());  // first: none may be about that cannot be revoked
  HYPS_CHECK(write_key(folder / (identity.name + ".key"), key.get(), kAndGroup));
  for (const std::string& role : identity.connections) {
    if (!is_login_role(role)) continue;  // The command line expects a key beside a certificate.
    HYPS_CHECK(write_key(folder / (identity.name + "-" + role + ".key"), key.get(), kAndGroup));
  }
  HYPS_CHECK(write_certificate(folder / "ca.crt", signer.certificate.get()));
  for (std::size_t i = 0; i < names.size(); ++i) {
    HYPS_CHECK(
        write_certificate(folder / (identity.file_name(connections[i]) + ".crt"), made[i].get()));
  }
  return {};
}

Status Authority::add_connection(const std::string& name, const std::string& connection,
                                 const std::string& alias, int days) {
  const Descriptor lock = lock_folder(folder_);
  HYPS_CHECK(load());
  const std::string added = name + "-" + connection;
  if (!identities_.contains(name)) return invalid("no certificate was issued to " + name);
  HYPS_CHECK(add_key_identifier(folder_));
  HYPS_TRY(const Signer signer, signer_in(folder_));
  HYPS_TRY(const Certificate first, read_certificate(folder_ / name / (name + ".crt")));
  // The holder may be able to write its folder.
  if (X509_verify(first.get(), signer.key.get()) != 1 ||
      std::ranges::count(serials_[name], subject_of(*first).serial) == 0) {
    return invalid(name + ".crt is not the certificate that was issued; issue it again");
  }
  HYPS_TRY(const Certificate made,
           sign(signer, X509_get0_pubkey(first.get()), alias, identities_[name], days));
  serials_[name].push_back(subject_of(*made).serial);
  identities_[name].connections.push_back(connection);
  identities_[name].aliases[connection] = alias;
  HYPS_CHECK(save());
  return write_certificate(folder_ / name / (added + ".crt"), made.get());
}

Status Authority::revoke(const std::string& name) {
  const Descriptor lock = lock_folder(folder_);
  HYPS_CHECK(load());
  const auto serials = serials_.find(name);
  if (serials == serials_.end()) {
    return Error{ErrorKind::not_found, "no certificate was issued to " + name};
  }
  revoked_.insert(revoked_.end(), serials->second.begin(), serials->second.end());
  serials_.erase(serials);
  identities_.erase(name);
  return save();
}

Subject subject_of(const X509& certificate) {
  std::array<char, 256> name{};
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(&certificate), NID_commonName,
                                             name.data(), static_cast<int>(name.size()));
  return {std::string(name.data(), static_cast<std::size_t>(std::max(size, 0))),
          serial_text(X509_get0_serialNumber(&certificate))};
}

Result<std::string> name_in(const fs::path& certificate) {
  HYPS_TRY(const Certificate read, read_certificate(certificate));
  const std::string name = subject_of(*read).name;
  if (name.empty()) return Error{ErrorKind::corrupt, certificate.string() + " has no common name"};
  return name;
}

Result<std::vector<std::string>> serials_in(const fs::path& list) {
  HYPS_TRY(const Blob file, read_file(list, kMaxFile));
  const Crl read(PEM_read_bio_X509_CRL(bytes_of(file).get(), nullptr, nullptr, nullptr));
  if (!read) return Error{ErrorKind::corrupt, list.string() + " holds no revocation list"};
  const auto* entries = X509_CRL_get_REVOKED(read.get());
  std::vector<std::string> serials;
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
    serials.push_back(
        serial_text(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
  return serials;
}

Result<std::string> key_digest_in(const fs::path& certificate) {
  HYPS_TRY(const Certificate read, read_certificate(certificate));
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  if (X509_pubkey_digest(read.get(), EVP_sha256(), digest.data(), nullptr) != 1) {
    return failed("read the key in " + certificate.string());
  }
  return to_hex(digest);
}

Result<std::string> sign_text(const fs::path& key, std::string_view text) {
  HYPS_TRY(const Key own, read_key(key));
  const DigestContext context(EVP_MD_CTX_new());
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(own.get()));
  std::vector<unsigned char> signature(size);
  if (EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, own.get()) != 1 ||
      EVP_DigestSign(context.get(), signature.data(), &size,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size()) != 1) {
    return failed("sign with " + key.string());
  }
  signature.resize(size);
  return to_hex(signature);
}

Status verify_text(const fs::path& certificate, std::string_view text, std::string_view signature) {
  HYPS_TRY(const Certificate holder, read_certificate(certificate));
  const DigestContext context(EVP_MD_CTX_new());
  const std::string bytes = from_hex(signature);
  const bool is_signed =
      EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr,
                           X509_get0_pubkey(holder.get())) == 1 &&
      EVP_DigestVerify(context.get(), reinterpret_cast<const unsigned char*>(bytes.data()),
                       bytes.size(), reinterpret_cast<const unsigned char*>(text.data()),
                       text.size()) == 1;
  ERR_clear_error();
  return is_signed ? Status() : invalid("it is not signed by " + certificate.string());
}

}  // namespace hyps::certs
