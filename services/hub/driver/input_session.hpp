// InputSession: the hub's persistent session, with its events on the hub's thread.
#pragma once

#include <future>

#include "common/cluster/messaging/host.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "common/cluster/transport/session.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

class InputSession {
 public:
  // The default broker is the hub's own.
  InputSession(const Config& config, bus::Host& host, const bus::Address& broker = {});

  // REQUIRES: it is closed.
  bus::Session& open(const bus::Session::Handlers& handlers);
  // No handler runs afterwards.
  void close();
  [[nodiscard]] bus::Session* get() const { return session_.get(); }

 private:
  bus::Host& host_;
  bus::MqttOptions options_;
  std::uint64_t closings_ = 0;
  std::unique_ptr<bus::Session> session_;
  std::future<void> closing_;
};

}  // namespace hyps::hub
