#include "services/hub/driver/input_session.hpp"

#include "common/cluster/service/program.hpp"

namespace hyps::hub {

InputSession::InputSession(const Config& config, bus::Host& host, const bus::Address& broker)
    : host_(host),
      options_(service::mqtt_options("hub", config.id, config.broker, bus::kInputConnection)) {
  options_.client_id = bus::kInputSession;
  if (!broker.host.empty()) {
    options_.host = broker.host;
    options_.port = broker.port;
    options_.tracker.reset();
  }
}

bus::Session& InputSession::open(const bus::Session::Handlers& handlers) {
  const auto post = [this, closings = closings_](std::function<void()> work) {
    host_.post([this, closings, work = std::move(work)] {
      if (closings == closings_) work();
    });
  };
  const auto on_batch = [post, handlers](std::vector<bus::Message> batch) {
    post([handlers, batch = std::move(batch)]() mutable { handlers.batch(std::move(batch)); });
  };
  bus::Session::Handlers posted{[=] { post(handlers.connected); }, on_batch};
  if (handlers.expendable) {
    posted.expendable = [post, take = handlers.expendable](bus::Message message) {
      post([take, message = std::move(message)]() mutable { take(std::move(message)); });
    };
  }
  session_ = bus::open_mqtt_session(options_, std::move(posted));
  return *session_;
}

// The session's thread may be waiting to post to this one, so another thread joins it.
void InputSession::close() {
  ++closings_;
  if (session_ == nullptr) return;
  closing_ = std::async(std::launch::async,
                        [session = std::move(session_), earlier = std::move(closing_)]() mutable {
                          session.reset();
                          earlier = {};
                        });
}

}  // namespace hyps::hub
