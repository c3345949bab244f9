#include "services/hub/driver/endpoint.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/api/admin/api_key.hpp"
#include "common/base/bounded_queue.hpp"
#include "common/base/text.hpp"
#include "common/cluster/http/credentials.hpp"
#include "common/cluster/http/origin.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kBetweenTries{5000};  // between two tries
constexpr Milliseconds kPatience{1000};      // with the hub's thread

bool requires_key(const Config& config) {
  return !config.broker.certificate.empty() || !config.broker.username.empty();
}

// The metrics name all models and cameras, so a key for some models is not enough.
bool opens_metrics(const std::string& record, const std::string& hash) try {
  const auto key = parse_json(record).get<ApiKey>();
  return key.hash == hash && key.models.empty();
} catch (const Json::exception&) {
  return false;
}

}  // namespace

Endpoint::Endpoint(const Config& config, Post post, http::Server::Answer answer, Records records)
    : config_(config),
      post_(std::move(post)),
      answer_(std::move(answer)),
      records_(std::move(records)) {}

void Endpoint::open(Milliseconds now) {
  if (config_.metrics_port == 0 || server_ || now < next_try_) return;
  next_try_ = now + kBetweenTries;
  const bool is_confined = !requires_key(config_) && !config_.loopback_only &&
                           http::is_beyond_loopback(config_.metrics_address);
  const http::Address address{is_confined ? "127.0.0.1" : config_.metrics_address,
                              static_cast<int>(config_.metrics_port)};
  auto server = http::Server::listen({.address = address}, std::bind_front(&Endpoint::serve, this));
  if (server.ok()) {
    server_ = std::move(*server);
    runtime::log_info("metrics.served",
                      {{"at", fmt::format("http://{}:{}/metrics", address.host, address.port)}});
    if (is_confined) {
      runtime::log_warn("metrics.confined",
                        {{"why", "metrics_address is ignored while the cluster is open"}});
    }
  } else if (!std::exchange(is_told_, true)) {
    runtime::log_warn(
        "metrics.not_served",
        {{"why", server.error().message},
         {"then", "retrying until the port is free; set metrics_port to use another"}});
  }
}

bool Endpoint::is_in_key_file(const std::string& secret) const {
  constexpr std::size_t kMinKeyBytes = 16;
  if (config_.metrics_key_file.empty() || secret.size() < kMinKeyBytes) return false;
  const auto text = read_text_file(config_.metrics_key_file, 4096);
  // Comparing hashes reveals nothing through its timing.
  return text && hash_of_secret(text->substr(0, text->find('\n'))) == hash_of_secret(secret);
}

http::Reply Endpoint::answer_with_key(const std::string& path, const std::string& secret) const {
  const auto fits = [hash = hash_of_secret(secret)](const auto& record) {
    return record.first.starts_with(kKeyRecords) && opens_metrics(record.second, hash);
  };
  if (!secret.empty() && std::ranges::any_of(records_(), fits)) return answer_(path);
  if (path == "/healthz" || path == "/readyz") {
    const int status = answer_(path).status;
    return {status, status == 200 ? "ok\n" : "not ready\n"};
  }
  return {.status = 401,
          .text =
              "send a password from `hyps access`, or a key from `hyps key add`, as "
              "'Authorization: Bearer KEY'; it must not be restricted to a model\n",
          .headers = {{"WWW-Authenticate", "Bearer"}}};
}

http::Reply Endpoint::serve(const http::Request& request) const {
  if (request.method != "GET") return {405, "only GET is answered here\n"};
  const std::string secret = http::key_in(request);
  const bool has_file_key = is_in_key_file(secret);
  const bool is_admitted = has_file_key || !requires_key(config_);
  // Another site knows no key, so a request with one may use any host name.
  const bool is_own_site = has_file_key || requires_key(config_)
                               ? request.header("origin").empty()
                               : http::check_site(request, "").ok();
  if (!is_own_site) {
    return {403, "other web sites may not read this; use an IP address or a .local name\n"};
  }
  const auto reply = std::make_shared<BoundedQueue<http::Reply>>(1);
  post_([this, path = request.path, secret, is_admitted, reply] {
    reply->try_push(is_admitted ? answer_(path) : answer_with_key(path, secret));
  });
  return reply->pop_until(std::chrono::steady_clock::now() + kPatience)
      .value_or(http::Reply{503, "the hub is not responding: it is busy or shutting down\n"});
}

}  // namespace hyps::hub
