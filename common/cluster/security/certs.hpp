// Certs: a private certificate authority in one folder, and who has certificates of it.
//
//   ca.crt, ca.key                    the authority; whoever has the key can be anybody
//   identities.json                   who there is, and the serial numbers of their certificates
//   NAME/ca.crt, NAME.crt, NAME.key   what is carried to where NAME runs
//
// Only the broker's certificate is one of a server, so nobody else can stand in for it, whatever
// address it has. A certificate says its holder's name (CN) and kind (OU), and holds from 1970 on:
// a Raspberry Pi has no clock that keeps time.
#pragma once

#include <array>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"

struct x509_st;

namespace hyps::certs {

inline constexpr const char* kBroker = "broker";  // the kind that is a server
// Control nodes are both servers and clients of each other. They have an authority of their own.
inline constexpr const char* kControlNode = "control-node";

// A gateway has a certificate in each of these roles, with which it acts for the people who log in
// to its dashboard. They are connections of its identity.
inline constexpr std::array<const char*, 2> kLoginRoles{"operator", "guest"};
bool is_login_role(const std::string& role);

struct Identity {
  std::string name;
  std::string kind;  // what the broker lets it do
  // A certificate each for further connections, as "pulse": NAME-pulse.crt.
  std::vector<std::string> connections = {};
  std::vector<std::string> models = {};  // that a user may ask; empty: all
  std::vector<std::string> hosts = {};   // names and addresses of a server, for foreign clients
  // The names in its certificates, where they differ from those of the files. The key is the
  // connection, which is empty for the first.
  std::map<std::string, std::string> aliases = {};

  [[nodiscard]] std::string file_name(const std::string& connection) const {
    return connection.empty() ? name : name + "-" + connection;
  }
  [[nodiscard]] std::string common_name(const std::string& connection) const {
    return aliases.contains(connection) ? aliases.at(connection) : file_name(connection);
  }
};

class Authority {
 public:
  // Makes one. Errors: invalid, if there is one already; io.
  static Result<Authority> create(const std::filesystem::path& folder);
  // Errors: not_found; corrupt; io.
  static Result<Authority> open(const std::filesystem::path& folder);

  // Writes the folder NAME. Again: new certificates; the old ones hold until they are revoked.
  // Errors: invalid (a name that is none, or another kind's already); io.
  Status issue(const Identity& identity, int days);
  // Certifies the holder's existing key for one more connection. Errors: as of issue().
  Status add_connection(const std::string& name, const std::string& connection,
                        const std::string& alias, int days);
  // All certificates that were ever issued to it. Errors: not_found; io.
  Status revoke(const std::string& name);

  [[nodiscard]] const std::map<std::string, Identity>& identities() const { return identities_; }
  [[nodiscard]] const std::vector<std::string>& revoked() const { return revoked_; }
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }

 private:
  explicit Authority(std::filesystem::path folder) : folder_(std::move(folder)) {}
  Status load();
  [[nodiscard]] Status save() const;

  std::filesystem::path folder_;
  std::map<std::string, Identity> identities_;
  std::map<std::string, std::vector<std::string>> serials_;  // hexadecimal, by name
  std::vector<std::string> revoked_;                         // serial numbers
};

// Whose certificate this is. Errors: not_found; corrupt.
Result<std::string> name_in(const std::filesystem::path& certificate);

struct Subject {
  std::string name;
  std::string serial;  // Hexadecimal.
};
Subject subject_of(const x509_st& certificate);

// The serial numbers in a revocation list, as releases before 0.8.0 kept one.
Result<std::vector<std::string>> serials_in(const std::filesystem::path& list);

// A digest of the certificate's public key. Errors: not_found; corrupt.
Result<std::string> key_digest_in(const std::filesystem::path& certificate);

// Returns the signature as one line of text.
Result<std::string> sign_text(const std::filesystem::path& key, std::string_view text);
// Errors: invalid, unless the certificate's key has made the signature.
Status verify_text(const std::filesystem::path& certificate, std::string_view text,
                   std::string_view signature);

}  // namespace hyps::certs
