// How the cluster stands, as Prometheus reads it. deploy/grafana/README.md lists all names.
#pragma once

#include <string>

#include "common/cluster/http/server.hpp"
#include "common/cluster/messaging/host.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// `load`: of the hub's connection and thread.
std::string metrics_text(const State& s, const bus::Load& load);
// /metrics, and for those who look after processes: /healthz (it is alive), /readyz (it takes
// jobs).
http::Reply reply_to(const State& s, const bus::Load& load, const std::string& path);
http::Reply reply_as_follower(const bus::Announcement& control, const std::string& path);

}  // namespace hyps::hub
