#include "services/hub/driver/endpoint.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/base/bounded_queue.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kBetweenTries{5000};  // between two tries
constexpr Milliseconds kPatience{1000};      // with the hub's thread

}  // namespace

Endpoint::Endpoint(std::string address, int port, Post post, http::Server::Answer answer)
    : address_(std::move(address)),
      port_(port),
      post_(std::move(post)),
      answer_(std::move(answer)) {}

void Endpoint::open(Milliseconds now) {
  if (port_ == 0 || server_ || now < next_try_) return;
  next_try_ = now + kBetweenTries;
  auto server =
      http::Server::listen(address_, port_, [this](const std::string& path) { return ask(path); });
  if (server.ok()) {
    server_ = std::move(*server);
    runtime::log_info("metrics.served",
                      {{"at", fmt::format("http://{}:{}/metrics", address_, port_)}});
  } else if (!std::exchange(is_told_, true)) {
    runtime::log_warn(
        "metrics.not_served",
        {{"why", server.error().message},
         {"then", "retrying until the port is free; set metrics_port to use another"}});
  }
}

http::Reply Endpoint::ask(const std::string& path) const {
  const auto reply = std::make_shared<BoundedQueue<http::Reply>>(1);
  post_([this, path, reply] { reply->try_push(answer_(path)); });
  return reply->pop_until(std::chrono::steady_clock::now() + kPatience)
      .value_or(http::Reply{503, "the hub is not responding: it is busy or shutting down\n"});
}

}  // namespace hyps::hub
