// Fetches the images that an MQTT camera has published, with their results, from the hub.
#pragma once

#include "common/cluster/client/client.hpp"
#include "services/gateway/cameras/monitor.hpp"

namespace hyps::gateway {

class StillReader {
 public:
  StillReader(client::Client& client, const Camera& camera) : client_(client), camera_(camera) {}

  // Returns the next outcome, if there is one.
  std::optional<Monitor::Outcome> next();

 private:
  client::Client& client_;
  const Camera& camera_;
  std::string job_;  // The hub drops a still once the next query names its job.
  double captured_s_ = 0;
};

}  // namespace hyps::gateway
