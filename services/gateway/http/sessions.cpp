#include "services/gateway/http/sessions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/api/admin/api_key.hpp"
#include "common/api/settings/patch.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/transport/bus.hpp"
#include "services/gateway/http/login.hpp"

namespace hyps::gateway {
namespace {

// A browser can set no other header of a WebSocket, and a proxy would log a token in the URL.
std::string token_in(const http::Request& request) {
  constexpr std::string_view kPrefix = "session.";
  std::string protocols = request.header("sec-websocket-protocol");
  std::erase(protocols, ' ');
  for (const std::string& protocol : split(protocols, ',')) {
    if (protocol.starts_with(kPrefix)) return protocol.substr(kPrefix.size());
  }
  return {};
}

bus::Tls own_files(const runtime::BrokerConfig& broker) {
  return bus::tls_of({broker.authority, broker.certificate, broker.key});
}

// The token of a link's session is LINK.SECRET, and that of another session has no dot.
std::string hash_of_session(const std::string& token) {
  return hash_of_secret(token.substr(0, token.find('.')));
}

const Session* find_session(const Logins& logins, const std::string& token) {
  const auto found = logins.sessions.find(hash_of_session(token));
  if (found == logins.sessions.end() || found->second.is_unused_link()) return nullptr;
  const bool is_claimed = token.find('.') != std::string::npos;
  return found->second.claim == (is_claimed ? hash_of_secret(token) : "") ? &found->second
                                                                          : nullptr;
}

Error no_logins() { return {ErrorKind::not_found, "this cluster has no logins of its own"}; }

Error spent_link() {
  return {ErrorKind::unsupported, "this link has been used already, or has expired"};
}

}  // namespace

Sessions::Sessions(PutRecord put_record, const Options& options, Leader leader)
    : put_record_(std::move(put_record)), options_(options), leader_(std::move(leader)) {
  const auto digest = certs::key_digest_in(own_files(options.broker).authority);
  if (digest) authority_ = *digest;
}

void Sessions::set_logins(Logins logins) {
  if (authority_.empty()) logins = {};
  logins.keep_only(authority_);
  const std::lock_guard lock(mutex_);
  logins_ = std::make_shared<const Logins>(std::move(logins));
  changed_.notify_all();
}

Result<std::shared_ptr<const Logins>> Sessions::logins() {
  const std::lock_guard lock(mutex_);
  if (logins_) return logins_;
  return Error{ErrorKind::disconnected, "the gateway has not reached the hub yet; try again later"};
}

// A clock that has stepped back must not prolong a session without limit.
bool Sessions::is_valid(const Logins& logins, const Session& session) const {
  const std::int64_t now = logins.now_unix_ms();
  const std::int64_t lifetime =
      session.is_unused_link() ? kLinkLifetimeMs : options_.session_s * 1000;
  return logins.login_of(session) != nullptr && session.started_unix_ms > now - lifetime &&
         session.started_unix_ms < now + lifetime;
}

Status Sessions::count_attempt(Throttle& throttle, const std::string& address) {
  const std::lock_guard lock(mutex_);
  const Milliseconds wait = throttle.attempt(address, runtime::now().steady);
  if (wait == Milliseconds(0)) return {};
  return Error{ErrorKind::overloaded,
               fmt::format("there were too many attempts to log in; try again in {} s",
                           std::chrono::ceil<std::chrono::seconds>(wait).count())};
}

bool Sessions::wait_until(Milliseconds timeout, const Condition& condition) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, timeout, [&] { return logins_ && condition(*logins_); });
}

Status Sessions::store(const std::string& key, const std::string& record,
                       const Condition& is_stored) {
  // A hub that cannot write reports an error, but keeps the change in memory.
  const Status stored = put_record_(key, record);
  if (wait_until(Milliseconds(stored ? 15'000 : 3000), is_stored)) return {};
  if (!stored) return stored.error();
  return Error{ErrorKind::disconnected, "the hub is not responding; try again"};
}

// The hub holds few records.
Status Sessions::make_room(const Logins& logins, const std::string& name, std::size_t limit) {
  std::vector<std::string> surplus = logins.sessions_of(name);
  std::erase_if(surplus, [&](const auto& hash) {
    const Session& session = logins.sessions.at(hash);
    return !is_valid(logins, session) || session.is_unused_link();
  });
  surplus.resize(surplus.size() - std::min(surplus.size(), limit - 1));
  for (const auto& [hash, session] : logins.sessions) {
    if (is_valid(logins, session) && std::ranges::count(surplus, hash) == 0) continue;
    // The clock may be wrong for a while, so other people's sessions stay while there is room.
    if (session.login != name && logins.sessions.size() < 4 * kMaxSessionsPerLogin) continue;
    const Status erased = put_record_(kSessionRecords + hash, {});
    if (!erased && erased.error().kind == ErrorKind::disconnected) return erased.error();
  }
  return {};
}

Result<Json> Sessions::log_in(const std::string& typed_name, const std::string& password,
                              const std::string& address) {
  if (!are_required()) return no_logins();
  HYPS_CHECK(logins());
  HYPS_CHECK(count_attempt(login_attempts_, address));
  const std::lock_guard one_at_a_time(login_mutex_);
  HYPS_TRY(const auto known, logins());
  // Phones capitalise the first letter.
  const std::string name = known->people.contains(typed_name) ? typed_name : lower_case(typed_name);
  // An unknown name takes as long as a wrong password.
  const Login login = known->people.contains(name) ? known->people.at(name) : Login();
  if (!has_password(login, password)) {
    runtime::log_warn("dashboard.login_refused", {{"from", address}});
    return Error{ErrorKind::unsupported, "the name or the password is wrong"};
  }
  {
    const std::lock_guard lock(mutex_);
    login_attempts_.forgive(address);
  }
  HYPS_CHECK(way_to_broker(login.role));
  HYPS_CHECK(make_room(*known, name, kMaxSessionsPerLogin));
  const std::string token = new_secret();
  HYPS_CHECK(store(kSessionRecords + hash_of_session(token),
                   dump(Session{name, login.salt, known->now_unix_ms()}),
                   [&](const Logins& now) { return find_session(now, token) != nullptr; }));
  runtime::log_info("dashboard.login", {{"user", name}, {"from", address}});
  return Json{{"session", token}, {"role", login.role}};
}

// A link cannot be guessed, so it is not throttled, and no stranger can keep its holder out.
Result<Json> Sessions::claim_link(const std::string& link, const std::string& address) {
  if (!are_required()) return no_logins();
  const std::string hash = hash_of_secret(link);
  // The link may be newer than this gateway's records.
  if (!wait_until(Milliseconds(2000),
                  [&](const Logins& now) { return now.sessions.contains(hash); })) {
    HYPS_CHECK(logins());
    return spent_link();
  }
  const std::lock_guard one_at_a_time(login_mutex_);
  HYPS_TRY(const auto known, logins());
  const auto found = known->sessions.find(hash);
  if (found == known->sessions.end() || !found->second.is_unused_link() ||
      !is_valid(*known, found->second)) {
    return spent_link();
  }
  const std::string& name = found->second.login;
  const std::string& role = known->people.at(name).role;
  HYPS_CHECK(way_to_broker(role));
  HYPS_CHECK(make_room(*known, name, kMaxSessionsOfLinks));
  const std::string token = link + "." + new_secret();
  // Unlike a whole record, a patch cannot bring back a link that has just been revoked.
  const Patch claim{kSessionRecords + hash,
                    {{"claim", hash_of_secret(token)}, {"started_unix_ms", known->now_unix_ms()}}};
  HYPS_CHECK(store("", claim.text(), [&](const Logins& now) {
    return !now.sessions.contains(hash) || !now.sessions.at(hash).is_unused_link();
  }));
  if (!person_with(token)) return spent_link();
  runtime::log_info("dashboard.login", {{"user", name}, {"from", address}});
  return Json{{"session", token}, {"role", role}, {"name", name}};
}

Result<Json> Sessions::log_out(const std::string& token) {
  HYPS_CHECK(person_with(token));
  HYPS_CHECK(store(kSessionRecords + hash_of_session(token), {},
                   [&](const Logins& now) { return find_session(now, token) == nullptr; }));
  return Json::object();
}

Result<Sessions::Person> Sessions::person_with(const std::string& token) {
  if (token.empty()) return not_an_operator();
  HYPS_TRY(const auto known, logins());
  const Session* session = find_session(*known, token);
  if (session == nullptr || !is_valid(*known, *session)) {
    return Error{ErrorKind::unsupported, "the session has ended; log in again"};
  }
  return Person{session->login, known->login_of(*session)->role};
}

Result<http::Tunnel> Sessions::way_to_broker(const std::string& role) const {
  const bus::Tls own = own_files(options_.broker);
  const bus::Tls in_role = bus::tls_of(own, role);
  if (!certs::is_login_role(role) || in_role.certificate == own.certificate) {
    return Error{ErrorKind::io,
                 "this gateway has no certificate for logins; run `deploy/cluster.sh up`, or run "
                 "`sudo hyps certs upgrade` and copy the gateway's folder to its machine again"};
  }
  // An action's command runs in another folder.
  return http::Tunnel{{leader_(), static_cast<int>(options_.users_port)},
                      {own.authority, std::filesystem::absolute(in_role.certificate), own.key}};
}

Result<std::optional<http::Tunnel>> Sessions::tunnel_for(const http::Request& request) {
  const std::optional<http::Tunnel> none;
  if (!are_required()) return none;
  const std::string token = token_in(request);
  const auto person = person_with(token);
  if (!person && person.error().kind != ErrorKind::unsupported) return person.error();
  if (!person) {  // The broker takes one guess per connection.
    HYPS_CHECK(count_attempt(broker_attempts_, request.peer));
    return none;
  }
  HYPS_TRY(http::Tunnel tunnel, way_to_broker(person->role));
  tunnel.is_allowed = [this, token, host = tunnel.server.host] {
    return host == leader_() && person_with(token).ok();
  };
  return std::optional(std::move(tunnel));
}

}  // namespace hyps::gateway
