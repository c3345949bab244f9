#include "services/cli/cluster/stored_access_list.hpp"

#include "common/base/text.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::cli {

// A holder has the line "# ROLE", and then "user NAME" for each connection, with its topics.
Result<certs::Policy> policy_of_access_list(const std::filesystem::path& folder) {
  HYPS_TRY(const std::string list, read_text_file(folder / kAccessListFile, 4U << 20U));
  HYPS_TRY(const auto revoked, certs::serials_in(folder / "revoked.crl"));
  certs::Policy policy{.revoked = {revoked.begin(), revoked.end()}};
  certs::Holder next;
  std::string user;
  for (const std::string& line : split(list, '\n')) {
    const auto words = split(line, ' ');
    if (words.size() == 2 && words[0] == "#") next = {"", words[1]};
    if (words.size() == 2 && words[0] == "user") {
      user = words[1];
      // An upgrade appended the hub's session without a role.
      if (user.ends_with("@inputs")) next = {user.substr(0, user.find('@')), "hub"};
      if (next.name.empty()) next.name = user;
      policy.users[user] = next;
    }
    if (next.role != "user" || !line.ends_with("/output")) continue;
    const auto levels = split(words.back(), '/');
    if (levels.size() == 3 && levels[1] != "+") policy.users[user].models.push_back(levels[1]);
  }
  for (const char* settings : {"mosquitto.conf", "../mosquitto.secure.conf"}) {
    const auto text = read_text_file(folder / settings, 1U << 20U);
    if (text && text->find("tls_version tlsv1.2") != std::string::npos)
      policy.admits_tls_1_2 = true;
  }
  return policy;
}

void remove_access_list(const std::filesystem::path& folder) {
  std::error_code ignored;
  // A holder's folder may have one of these names, and stays.
  for (const char* name : {"revoked.crl", "passwords", "policy", kAccessListFile})
    std::filesystem::remove(folder / name, ignored);
}

}  // namespace hyps::cli
