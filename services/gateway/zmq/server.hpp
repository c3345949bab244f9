// Serves Frigate's ZeroMQ detector with the deployed models. See the gateway's README.md.
#pragma once

#include <list>
#include <thread>

#include "common/api/admin/catalog.hpp"
#include "common/base/bounded_queue.hpp"
#include "services/gateway/api_health.hpp"
#include "services/gateway/http/request_budget.hpp"
#include "services/gateway/options.hpp"
#include "services/gateway/zmq/router.hpp"

namespace hyps::gateway {

class ZmqServer {
 public:
  // Errors: io, if the port cannot be opened.
  static Result<std::unique_ptr<ZmqServer>> listen(client::Client& client, Catalog& catalog,
                                                   const Options& options, ApiHealth& health);
  ZmqServer(std::unique_ptr<Router> router, client::Client& client, Catalog& catalog,
            const Options& options, ApiHealth& health);
  ~ZmqServer();
  ZmqServer(const ZmqServer&) = delete;
  ZmqServer& operator=(const ZmqServer&) = delete;

 private:
  struct Call {
    Router::Request request;
    std::optional<std::string> model_file;  // From the connection's model check.
    Milliseconds deadline{0};
    std::shared_ptr<RequestBudget::Share> share;
    bool gets_reply = true;
  };

  // These run on the router's thread.
  void route(const std::stop_token& stop);
  void take(Router::Request request);
  std::optional<std::string> model_file_of(const Blob& connection);

  // These run on any thread.
  void serve_calls();
  Result<std::string> detect(Call& call);
  void finish(const Call& call, Result<std::string> rows);
  void report(const std::string& what, const Error& why);

  const std::unique_ptr<Router> router_;
  client::Client& client_;
  Catalog& catalog_;
  const Options& options_;
  ApiHealth& health_;
  RequestBudget budget_{options_.max_requests, 3 * options_.max_request_bytes};
  BoundedQueue<Call> calls_{static_cast<std::size_t>(options_.max_requests)};
  std::list<std::pair<Blob, std::string>> model_files_;  // By connection, most recently used first.
  std::vector<std::jthread> threads_;
};

}  // namespace hyps::gateway
