// Endpoint: where the hub answers by HTTP. What it says is made on the hub's thread, when somebody
// asks.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/time.hpp"
#include "common/cluster/http/server.hpp"

namespace hyps::hub {

class Endpoint {
 public:
  // Has the hub's thread do it; in vain once that has ended.
  using Post = std::function<void(std::function<void()>)>;
  // `answer` is called on that thread. Port 0: it is never open.
  Endpoint(std::string address, int port, Post post, http::Server::Answer answer);

  // Now and then: another program may have the port, or have had it.
  void open(Milliseconds now);

 private:
  [[nodiscard]] http::Reply ask(const std::string& path) const;  // on threads of the server

  const std::string address_;
  const int port_;
  const Post post_;
  const http::Server::Answer answer_;
  Milliseconds next_try_{0};
  bool is_told_ = false;                  // that the port is taken
  std::unique_ptr<http::Server> server_;  // goes first: it asks
};

}  // namespace hyps::hub
