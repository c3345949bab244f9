// Logs people in to a closed cluster's dashboard, and connects them to the broker in their role.
// Thread-safe.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>

#include "common/api/admin/logins.hpp"
#include "common/cluster/http/server.hpp"
#include "services/gateway/http/throttle.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway {

class Sessions {
 public:
  using Leader = std::function<std::string()>;  // The host of the leading hub's broker.
  // Stores a record in the hub. An empty one is deleted.
  using PutRecord = std::function<Status(const std::string& key, const std::string& record)>;
  struct Person {
    std::string name;
    std::string role;
  };

  Sessions(PutRecord put_record, const Options& options, Leader leader);

  // Without certificates, the broker checks the passwords, and there are no sessions.
  [[nodiscard]] bool are_required() const { return !options_.broker.certificate.empty(); }
  void set_logins(Logins logins);

  // The reply has `role`, and the token in `session`. Errors: unsupported, for a wrong name or
  // password.
  Result<Json> log_in(const std::string& typed_name, const std::string& password,
                      const std::string& address);
  // Exchanges a link's token for a session. The reply also has the login's `name`. Errors:
  // unsupported, if the link has been used or has expired.
  Result<Json> claim_link(const std::string& link, const std::string& address);
  Result<Json> log_out(const std::string& token);
  // Errors: unsupported, unless the session is valid; disconnected, while the gateway starts.
  Result<Person> person_with(const std::string& token);

  [[nodiscard]] Result<http::Tunnel> way_to_broker(const std::string& role) const;
  // It is empty for a WebSocket without a valid session, whose password the broker must check.
  Result<std::optional<http::Tunnel>> tunnel_for(const http::Request& request);

 private:
  [[nodiscard]] bool is_valid(const Logins& logins, const Session& session) const;
  Status count_attempt(Throttle& throttle, const std::string& address);
  Result<std::shared_ptr<const Logins>> logins();
  // Deletes the sessions that have ended, and the oldest of this login above `limit` - 1.
  Status make_room(const Logins& logins, const std::string& name, std::size_t limit);
  using Condition = std::function<bool(const Logins&)>;
  bool wait_until(Milliseconds timeout, const Condition& condition);
  // Changes a record, and waits until this gateway has learned of it.
  Status store(const std::string& key, const std::string& record, const Condition& is_stored);

  const PutRecord put_record_;
  const Options& options_;
  const Leader leader_;
  std::string authority_;
  std::mutex login_mutex_;  // Allows one login at a time, which bounds their memory and number.
  std::mutex mutex_;        // Guards the rest.
  std::condition_variable changed_;
  std::shared_ptr<const Logins> logins_;  // They stay while the hub is away.
  Throttle login_attempts_{5, Milliseconds(10'000)};
  Throttle broker_attempts_{20, Milliseconds(2000)};
};

}  // namespace hyps::gateway
