// The health of the gateways and their cameras, as their heartbeats report it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/api/replies/replies.hpp"
#include "common/base/time.hpp"

namespace hyps::hub {

inline constexpr const char* kGatewayHeartbeats = "hyps/gateway/+/beat";

class GatewayTable {
 public:
  struct Camera {
    protocol::CameraState state = protocol::CameraState::starting;
    std::string problem = {};
    std::optional<reply::Rechecks> rechecks = {};
    bool operator==(const Camera&) const = default;
  };
  struct Gateway {
    bool is_online = true;
    bool has_api = true;       // It serves HTTP or ZeroMQ.
    std::string problem = {};  // Of its API.
    std::optional<reply::ZmqCounts> zmq = {};
    std::string id = {};  // For `--on`. In a secured cluster, its name is that of its certificate.
    bool operator==(const Gateway&) const = default;
  };
  struct Health {
    std::map<std::string, Gateway> gateways;
    std::map<std::string, Camera> cameras;
    std::string problem;  // Summarises whatever stops results.
    bool operator==(const Health&) const = default;
  };

  // Takes a gateway's heartbeat or status, and ignores other topics.
  void take(const std::string& topic, std::string_view payload, Milliseconds now);
  // Gateways need time to reach a hub that has started or reconnected.
  void begin_listening(Milliseconds now);
  // `cameras` are those that are defined. Returns whether health() has changed.
  bool update(const std::set<std::string>& cameras, Milliseconds now, Milliseconds lag);
  [[nodiscard]] const Health& health() const { return health_; }

 private:
  template <typename Report>
  struct Heard {
    Report report;
    Milliseconds at{0};
  };
  void take_heartbeat(Gateway& gateway, std::string_view payload, Milliseconds now);

  std::map<std::string, Heard<Gateway>> gateways_;  // By the name in their topics.
  std::map<std::string, Heard<Camera>> cameras_;
  Milliseconds listening_since_{0};
  bool has_heard_ = false;  // A heartbeat has arrived since then.
  Health health_;
};

}  // namespace hyps::hub
