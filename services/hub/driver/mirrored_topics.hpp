// The topics that the leader copies from its broker to the followers' (README.md, "Control nodes").
#pragma once

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

inline std::vector<std::string> mirrored_filters(const Config& config) {
  std::vector<std::string> filters{"hyps/+/events", "hyps/camera/+/+", bus::kIncidentsTopic};
  if (!config.home_assistant.empty()) filters.push_back(config.home_assistant + "/device/#");
  return filters;
}

// Commands travel the other way, and the devices of other programs are left alone.
inline bool is_mirrored(const std::string& topic) {
  return !topic.ends_with("/switch") &&
         (topic.starts_with("hyps/") || topic.find("/device/hyps") != std::string::npos);
}

}  // namespace hyps::hub
