#include "services/gateway/zmq/router.hpp"

#include <fmt/format.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <zmq.h>

#include <algorithm>
#include <array>
#include <utility>

namespace hyps::gateway {
namespace {

constexpr const char* kMonitorAddress = "inproc://monitor";
constexpr int kQueuedMessages = 2;  // Per connection. Frigate has one request open at a time.

template <typename Value>
bool set_option(void* socket, int option, Value value) {
  return zmq_setsockopt(socket, option, &value, sizeof value) == 0;
}

// Returns no frames if no message is waiting.
std::vector<Blob> receive_frames(void* socket) {
  std::vector<Blob> frames;
  zmq_msg_t frame;
  zmq_msg_init(&frame);
  while (zmq_msg_recv(&frame, socket, ZMQ_DONTWAIT) >= 0) {
    frames.push_back(Blob::copy_of(
        std::string_view(static_cast<const char*>(zmq_msg_data(&frame)), zmq_msg_size(&frame))));
    if (zmq_msg_more(&frame) == 0) break;
  }
  zmq_msg_close(&frame);
  return frames;
}

// A REQ socket ends the envelope with an empty frame. Other sockets need not.
Router::Request request_of(const std::vector<Blob>& frames) {
  const auto delimiter = std::ranges::find_if(frames, &Blob::empty);
  const auto body = (delimiter == frames.end() ? frames.begin() : delimiter) + 1;
  return {{frames.begin(), body}, {body, frames.end()}};
}

}  // namespace

Router::Router()
    : context_(zmq_ctx_new()),
      socket_(zmq_socket(context_, ZMQ_ROUTER)),
      monitor_(zmq_socket(context_, ZMQ_PAIR)),
      wakeup_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

Router::~Router() {
  zmq_socket_monitor(socket_, nullptr, 0);
  zmq_close(monitor_);
  zmq_close(socket_);
  while (zmq_ctx_term(context_) != 0 && zmq_errno() == EINTR) {
  }
  ::close(wakeup_);
}

Result<std::unique_ptr<Router>> Router::listen(const Options& options) {
  std::unique_ptr<Router> router(new Router());
  if (router->open(options)) return router;
  return Error{ErrorKind::io, fmt::format("cannot listen on {}:{}: {}", options.address,
                                          options.port, zmq_strerror(zmq_errno()))};
}

bool Router::open(const Options& options) {
  const auto allow = [this](const std::string& network) {
    return zmq_setsockopt(socket_, ZMQ_TCP_ACCEPT_FILTER, network.data(), network.size()) == 0;
  };
  return wakeup_ >= 0 && set_option(socket_, ZMQ_LINGER, 0) &&
         set_option(monitor_, ZMQ_LINGER, 0) && set_option(socket_, ZMQ_TCP_KEEPALIVE, 1) &&
         set_option(socket_, ZMQ_RCVHWM, kQueuedMessages) &&
         set_option(socket_, ZMQ_MAXMSGSIZE, options.max_frame_bytes) &&
         std::ranges::all_of(options.allowed, allow) &&
         zmq_socket_monitor(socket_, kMonitorAddress, ZMQ_EVENT_ACCEPT_FAILED) == 0 &&
         zmq_connect(monitor_, kMonitorAddress) == 0 &&
         zmq_bind(socket_, fmt::format("tcp://{}:{}", options.address, options.port).c_str()) == 0;
}

void Router::poll(Milliseconds timeout, const Handlers& handlers) {
  std::array<zmq_pollitem_t, 3> items{{{socket_, 0, ZMQ_POLLIN, 0},
                                       {monitor_, 0, ZMQ_POLLIN, 0},
                                       {nullptr, wakeup_, ZMQ_POLLIN, 0}}};
  if (zmq_poll(items.data(), items.size(), timeout.count()) <= 0) return;
  send_replies();
  if (!receive_frames(monitor_).empty()) handlers.refused();
  if (const auto frames = receive_frames(socket_); !frames.empty()) {
    handlers.request(request_of(frames));
  }
}

void Router::reply(std::vector<Blob> envelope, std::string frame) {
  envelope.push_back(Blob::of(std::move(frame)));
  {
    const std::lock_guard lock(mutex_);
    replies_.push_back(std::move(envelope));
  }
  ::eventfd_write(wakeup_, 1);
}

void Router::send_replies() {
  eventfd_t count = 0;
  ::eventfd_read(wakeup_, &count);
  std::unique_lock lock(mutex_);
  const auto replies = std::exchange(replies_, {});
  lock.unlock();
  for (const auto& frames : replies) {
    for (const Blob& frame : frames) {
      const int more = &frame == &frames.back() ? 0 : ZMQ_SNDMORE;
      zmq_send(socket_, frame.data(), frame.size(), ZMQ_DONTWAIT | more);
    }
  }
}

}  // namespace hyps::gateway
