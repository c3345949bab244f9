// Gate: admits clients and their messages by the access policy (README.md, "Access"). It is pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/policy.hpp"
#include "common/cluster/transport/bus.hpp"
#include "services/broker/subscribers.hpp"

namespace hyps::broker {

struct Credentials {
  std::string user = {};           // If there is a certificate, this is the name in it.
  std::string password_hash = {};  // Empty if the client has sent no password.
  std::string serial = {};         // Empty without a certificate that TLS has verified.
};

class Gate {
 public:
  // Returns the IDs of the connected clients that the policy no longer admits.
  std::vector<std::string> set_policy(certs::Policy policy);

  // Returns the user as whom the client is admitted. `keeper` has a persistent session with its ID.
  std::optional<std::string> admit(const Client& client, const Credentials& credentials,
                                   std::string_view keeper);
  void leave(const Client& client);

  [[nodiscard]] bool may_write(const Client& client, const std::string& topic) const;
  [[nodiscard]] bool may_read(std::string_view user, const std::string& topic) const;
  // The user property that tells the hub about the message's sender, if it needs one.
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> stamp(
      std::string_view user, const bus::Message& message) const;

 private:
  struct Visit {
    const void* connection;
    std::string user;
    Credentials credentials;
  };

  [[nodiscard]] std::optional<std::string> identify(const Credentials& credentials) const;
  [[nodiscard]] bool may_take(const std::string& user, std::string_view id,
                              std::string_view keeper) const;
  [[nodiscard]] bool is_connected(const Client& client) const;
  [[nodiscard]] const bus::Permissions* permissions_of(std::string_view user) const;

  certs::Policy policy_;
  std::map<std::string, bus::Permissions, std::less<>> permissions_;  // By user.
  std::map<std::string, Visit, std::less<>> visits_;                  // By client ID.
  bus::Permissions of_any_client_{{certs::kAnonymous, "user"}};
};

}  // namespace hyps::broker
