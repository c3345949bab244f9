// A ZeroMQ ROUTER socket whose replies may come from any thread. Only router.cpp includes libzmq.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::gateway {

class Router {
 public:
  struct Options {
    std::string address;
    int port = 0;
    std::vector<std::string> allowed;  // IPv4 addresses or networks. Empty allows all.
    std::int64_t max_frame_bytes = 0;  // A larger frame closes the connection.
  };
  struct Request {
    std::vector<Blob> envelope;  // Its first frame identifies the connection.
    std::vector<Blob> frames;
  };
  struct Handlers {
    std::function<void(Request)> request;
    std::function<void()> refused;  // A connection has not been accepted.
  };

  // Errors: io, if the port cannot be opened.
  static Result<std::unique_ptr<Router>> listen(const Options& options);
  ~Router();
  Router(const Router&) = delete;
  Router& operator=(const Router&) = delete;

  // Waits for an event, sends the queued replies and calls the handlers. Only one thread may poll.
  void poll(Milliseconds timeout, const Handlers& handlers);
  // Queues a reply of one frame. It is dropped if the client has gone or does not read.
  void reply(std::vector<Blob> envelope, std::string frame);

 private:
  Router();
  bool open(const Options& options);
  void send_replies();

  void* const context_;
  void* const socket_;
  void* const monitor_;
  const int wakeup_;  // An eventfd.
  std::mutex mutex_;  // Guards replies_.
  std::vector<std::vector<Blob>> replies_;
};

}  // namespace hyps::gateway
