// Endpoint: where the hub answers by HTTP. What it says is made on the hub's thread, when somebody
// asks.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/base/time.hpp"
#include "common/cluster/http/server.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

class Endpoint {
 public:
  // Has the hub's thread do it; in vain once that has ended.
  using Post = std::function<void(std::function<void()>)>;
  // Returns clients' records by their keys, including at least the API keys.
  using Records = std::function<std::map<std::string, std::string>()>;
  // `answer` and `records` are called on that thread. With port 0, it never opens.
  Endpoint(const Config& config, Post post, http::Server::Answer answer, Records records);

  // Now and then: another program may have the port, or have had it.
  void open(Milliseconds now);

 private:
  // These run on threads of the server.
  [[nodiscard]] http::Reply serve(const http::Request& request) const;
  [[nodiscard]] bool is_in_key_file(const std::string& secret) const;
  // This runs on the hub's thread.
  [[nodiscard]] http::Reply answer_with_key(const std::string& path,
                                            const std::string& secret) const;

  const Config& config_;
  const Post post_;
  const http::Server::Answer answer_;
  const Records records_;
  Milliseconds next_try_{0};
  bool is_told_ = false;                  // that the port is taken
  std::unique_ptr<http::Server> server_;  // goes first: it asks
};

}  // namespace hyps::hub
