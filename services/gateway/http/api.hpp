// The HTTP API. api.cpp admits requests, and routes.cpp serves them. Thread-safe.
#pragma once

#include "common/api/admin/catalog.hpp"
#include "common/api/admin/records.hpp"
#include "common/cluster/http/form.hpp"
#include "common/cluster/http/server.hpp"
#include "services/gateway/api_health.hpp"
#include "services/gateway/http/actions.hpp"
#include "services/gateway/http/kserve.hpp"
#include "services/gateway/http/request_budget.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway {

class Api {
 public:
  Api(client::Client& client, Catalog& catalog, const Options& options, ApiHealth& health,
      Sessions::Leader leader)
      : client_(client),
        catalog_(catalog),
        options_(options),
        health_(health),
        sessions_(std::bind_front(put_record, std::ref(client)), options, std::move(leader)) {}

  Result<std::unique_ptr<http::Server>> listen();
  // Without current records, a key may have been revoked, so requests are refused.
  void set_records(const Result<Records>& records);

 private:
  struct Call {
    const http::Request& request;
    ApiKey key;
    Blob body = {};
    http::Form form = {};
    Milliseconds deadline{0};
  };
  using ModelPtr = std::shared_ptr<const DeployedModel>;

  http::Reply relay_websocket(const http::Request& request);
  http::Reply act(const http::Request& request);
  http::Reply check_health(const http::Request& request);
  http::Reply handle(const http::Request& request);
  Result<http::Reply> admit(const http::Request& request);
  Result<http::Reply> post(const http::Request& request, std::optional<ApiKey> key, bool has_form);
  Result<Texts> recent_faults();
  Status check_hub();
  std::string stored_detector();
  std::optional<ApiKey> authenticate(const std::string& secret);

  Result<http::Reply> route(const Call& call);
  Result<http::Reply> infer(const Call& call, const std::string& name);
  Result<http::Reply> detect(const Call& call, const std::string& name);
  Result<http::Reply> kserve(const Call& call, std::vector<std::string> path);

  Result<ModelPtr> model_for(const Call& call, const std::string& name);
  Result<ModelPtr> default_detector(const Call& call);
  Result<std::vector<std::string>> detectors_for(const Call& call);
  Result<Json> run_job(const Call& call, const DeployedModel& model, const Blob& payload);
  Result<TensorResult> run_tensors(const Call& call, const DeployedModel& model,
                                   const TensorRequest& request);

  client::Client& client_;
  Catalog& catalog_;
  const Options& options_;
  ApiHealth& health_;
  Sessions sessions_;
  Actions actions_{options_, sessions_};
  RequestBudget budget_{options_.max_requests, 3 * options_.max_request_bytes};
  // Forms that may turn out to have no key must not displace the other requests.
  RequestBudget keyless_budget_{options_.max_requests, 2 * options_.max_request_bytes};
  std::mutex faults_mutex_;  // Guards the next two.
  Result<Texts> faults_ = Texts();
  Milliseconds faults_expire_{0};
  std::mutex parser_mutex_;  // Bounds the memory for tensors in JSON.
  std::mutex mutex_;         // Guards the rest.
  Result<Records> records_ = Error{ErrorKind::disconnected, "the gateway is starting"};
};

int http_status_of(const Error& error);
http::Reply json_reply(const Json& json, int status = 200);
http::Reply error_reply(int status, const std::string& why);

}  // namespace hyps::gateway
