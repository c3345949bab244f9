// Performs the dashboard's actions as the user who is logged in. Thread-safe.
#pragma once

#include <mutex>

#include "common/api/replies/json.hpp"
#include "common/cluster/http/server.hpp"
#include "services/gateway/http/command.hpp"
#include "services/gateway/http/request_budget.hpp"
#include "services/gateway/http/sessions.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway {

inline constexpr std::string_view kActionPath = "/dashboard/";
inline constexpr std::string_view kLogInPath = "/dashboard/log-in";

class Actions {
 public:
  Actions(const Options& options, Sessions& sessions) : options_(options), sessions_(sessions) {}

  // Serves a POST below kActionPath.
  Result<Json> perform(const http::Request& request);

 private:
  static constexpr int kMaxConcurrent = 4;

  Result<std::string> deploy(const http::Request& request, std::vector<std::string> environment);

  const Options& options_;
  Sessions& sessions_;
  RequestBudget budget_{kMaxConcurrent, 0};
  std::mutex deployment_mutex_;  // Allows one deployment at a time.
};

}  // namespace hyps::gateway
