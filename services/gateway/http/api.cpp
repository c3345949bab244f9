#include "services/gateway/http/api.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/faults.hpp"
#include "common/cluster/http/credentials.hpp"
#include "common/cluster/http/origin.hpp"
#include "common/cluster/http/websocket.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/gateway/http/dashboard.hpp"

namespace hyps::gateway {
namespace {

constexpr const char* kHubIsOffline = "the hub or its broker is offline";

http::Reply unauthorised() {
  return error_reply(401,
                     "send a password from `hyps access`, or a key from `hyps key add`, as "
                     "'Authorization: Bearer KEY'; or list this client's address in the gateway's "
                     "http_allow");
}

Error too_many_requests() {
  return {ErrorKind::overloaded, "too many requests are already in progress; try again later"};
}

bool is_health_check(const http::Request& request) {
  return request.path == "/v1/health" || request.path == "/v2/health/live" ||
         request.path == "/v2/health/ready" || request.path == "/v1/status/ping" ||
         request.path == "/v1/server/status/ping";
}

http::Reply reply_for(const Error& error) {
  return error_reply(http_status_of(error), error.message);
}

}  // namespace

int http_status_of(const Error& error) {
  switch (error.kind) {
    case ErrorKind::invalid:
      return 400;
    case ErrorKind::unsupported:
      return 403;
    case ErrorKind::not_found:
      return 404;
    case ErrorKind::overloaded:
      return 429;
    case ErrorKind::disconnected:
      return 503;
    default:
      return 502;
  }
}

http::Reply json_reply(const Json& json, int status) {
  http::Reply reply{status, dump(json) + "\n", "application/json"};
  if (status == 401) reply.headers["WWW-Authenticate"] = "Bearer";
  if (status == 429 || status == 503) reply.headers["Retry-After"] = "1";
  return reply;
}

http::Reply error_reply(int status, const std::string& why) {
  constexpr std::size_t kMaxBytes = 2000;  // It may quote the request.
  return json_reply({{"success", false}, {"error", why.substr(0, kMaxBytes)}}, status);
}

Result<std::unique_ptr<http::Server>> Api::listen() {
  return http::Server::listen(
      {.address = {options_.http_address, static_cast<int>(options_.http_port)},
       .max_connections = static_cast<std::size_t>(options_.max_connections),
       .max_body_bytes = static_cast<std::size_t>(options_.max_request_bytes),
       .timeout = Milliseconds(options_.client_timeout_ms),
       .keep_alive = true,
       .certificate = options_.http_certificate,
       .key = options_.http_key,
       .error = error_reply},
      [this](const http::Request& request) { return handle(request); });
}

void Api::set_records(const Result<Records>& records) {
  if (records) sessions_.set_logins(records->logins);
  const std::lock_guard lock(mutex_);
  records_ = records;
}

http::Reply Api::relay_websocket(const http::Request& request) {
  const auto tunnel = sessions_.tunnel_for(request);
  if (!tunnel) return reply_for(tunnel.error());
  if (*tunnel) return http::accept_websocket(request, "mqtt", **tunnel);
  const http::Address proxy{options_.broker.host, static_cast<int>(options_.websocket_port)};
  http::Reply reply{.text = {}, .tunnel = http::Tunnel{proxy}};
  const Status trusted = http::check_websocket_origin(request, options_.dashboard_origins);
  // The broker's proxy may not know this gateway's dashboard_origins.
  if (trusted) reply.headers["Origin"] = "";
  // Without a password, nothing else keeps another site's page from a broker without the proxy.
  return trusted || options_.requires_key() ? reply : error_reply(403, trusted.error().message);
}

http::Reply Api::act(const http::Request& request) {
  const auto done = request.method == "POST" ? actions_.perform(request) : Json::object();
  http::Reply reply = done ? json_reply(*done) : reply_for(done.error());
  // A session continues on another control node. Other sites' pages do not know its token.
  if (sessions_.are_required() && request.path != kLogInPath) {
    reply.headers["Access-Control-Allow-Origin"] = "*";
    reply.headers["Access-Control-Allow-Headers"] = "Hyps-Login, Hyps-Upload";
  }
  return reply;
}

// This needs no key, so a closed cluster tells neither its version nor what is wrong.
http::Reply Api::check_health(const http::Request& request) {
  if (request.path == "/v2/health/live") return json_reply({{"live", true}});
  const bool is_ping = request.path.ends_with("/ping");
  const bool is_bare = options_.requires_key();
  Result<Texts> faults = Texts();
  if (const Status online = check_hub(); !online) {
    faults = online.error();
  } else if (!is_ping) {
    faults = recent_faults();
  }
  if (!faults) return is_bare ? error_reply(503, kHubIsOffline) : reply_for(faults.error());
  if (request.path == "/v1/health") {
    if (faults->empty()) return json_reply({{"healthy", true}});
    return error_reply(
        503, is_bare ? "the cluster is degraded" : fmt::to_string(fmt::join(*faults, "; ")));
  }
  if (!is_ping) return json_reply({{"ready", true}});
  return json_reply({{"success", true}, {"message", is_bare ? "hyps" : "hyps " HYPS_VERSION}});
}

http::Reply Api::handle(const http::Request& request) {
  if (http::wants_websocket(request)) return relay_websocket(request);
  if (auto page = serve_dashboard(request)) return std::move(*page);
  // Programs may call a closed cluster by any name, because a name alone gives them nothing.
  const Status trusted = options_.requires_key() && !http::may_be_browser(request)
                             ? Status()
                             : http::check_site(request, options_.dashboard_origins);
  const bool is_action = (request.method == "POST" || request.method == "OPTIONS") &&
                         request.path.starts_with(kActionPath);
  if (is_action && (trusted || sessions_.are_required())) return act(request);
  // Another site knows no key, so a program that has one may resemble a browser.
  const bool has_key = options_.requires_key() && request.header("origin").empty() &&
                       authenticate(http::key_in(request));
  if (!trusted && !has_key) return reply_for(trusted.error());
  if (is_health_check(request)) return check_health(request);
  try {
    auto reply = admit(request);
    return reply ? std::move(*reply) : reply_for(reply.error());
  } catch (const Json::exception&) {
    return error_reply(502, "the cluster sent a malformed reply");
  }
}

Result<http::Reply> Api::admit(const http::Request& request) {
  std::optional<ApiKey> key = authenticate(http::key_in(request));
  if (!key && http::is_in_networks(request.peer, options_.http_allow)) key = ApiKey();
  if (const Status online = check_hub(); !online) {
    return key ? online.error() : Error{ErrorKind::disconnected, kHubIsOffline};
  }
  // DeepStack's clients put their key into the form.
  const bool has_form = request.method == "POST" && request.path.starts_with("/v1/vision/");
  if (!key && !has_form) return unauthorised();
  if (request.method != "POST") return route({request, *key});
  if (!request.header("content-encoding").empty()) {
    return error_reply(415, "compressed requests are not supported");
  }
  return post(request, std::move(key), has_form);
}

Result<http::Reply> Api::post(const http::Request& request, std::optional<ApiKey> key,
                              bool has_form) {
  auto share = std::make_shared<RequestBudget::Share>(key ? budget_ : keyless_budget_);
  const std::optional<Blob> body =
      request.read_body([&](std::size_t bytes) { return share->hold_request(bytes); });
  // If the body is missing for another reason, the server reports that one.
  if (!body) return too_many_requests();
  auto form = has_form && !body->empty() ? http::parse_form(request.header("content-type"), *body)
                                         : http::Form();
  if (!key) {
    if (form) key = authenticate(std::string((*form)["api_key"].text()));
    if (!key) return unauthorised();
    share = std::make_shared<RequestBudget::Share>(budget_);
    if (!share->hold_request(body->size())) return too_many_requests();
  }
  if (!form) return form.error();
  const Milliseconds deadline = runtime::now().steady + Milliseconds(options_.deadline_ms);
  HYPS_TRY(http::Reply reply, route({request, *key, *body, *form, deadline}));
  share->hold_reply(reply.text.size());
  reply.reservation = share;
  return reply;
}

// The broker reports a frozen hub only after its keep-alive time.
// Anybody may ask, so the hub hears of it at most twice a second.
Result<Texts> Api::recent_faults() {
  constexpr Milliseconds kTimeout{1000};
  const std::lock_guard lock(faults_mutex_);
  if (runtime::now().steady < faults_expire_) return faults_;
  faults_ = ask_faults(client_, kTimeout);
  if (!faults_) faults_ = Error{ErrorKind::disconnected, faults_.error().message};
  faults_expire_ = runtime::now().steady + kTimeout / 2;
  return faults_;
}

Status Api::check_hub() {
  if (!client_.is_hub_online()) {
    return Error{ErrorKind::disconnected, kHubIsOffline};
  }
  const std::lock_guard lock(mutex_);
  return records_ ? Status() : Error{ErrorKind::disconnected, records_.error().message};
}

std::string Api::stored_detector() {
  const std::lock_guard lock(mutex_);
  return records_ ? records_->default_detector : "";
}

std::optional<ApiKey> Api::authenticate(const std::string& secret) {
  if (!options_.requires_key()) return ApiKey();
  const std::string hash = hash_of_secret(secret);
  const std::lock_guard lock(mutex_);
  if (!records_) return std::nullopt;
  for (const auto& [name, key] : records_->keys) {
    if (key.hash == hash) return key;
  }
  return std::nullopt;
}

}  // namespace hyps::gateway
