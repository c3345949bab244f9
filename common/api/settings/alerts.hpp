// Where the hub sends its alerts. It is stored as one record.
#pragma once

#include "common/api/replies/codec.hpp"
#include "common/api/settings/setting.hpp"

namespace hyps {

inline constexpr const char* kAlertsRecord = "alerts/webhook";

struct AlertSettings : reply::Base {
  static constexpr const char* kOfCameras = "cameras";
  static constexpr const char* kNone = "none";
  std::string webhook = kOfCameras;  // It is a URL, or one of those two words.
  std::string webhook_format = "plain";

  [[nodiscard]] bool has_url() const { return webhook != kOfCameras && webhook != kNone; }
  HYPS_KEYS(webhook, webhook_format)
};

SettingTable settings_of(AlertSettings& alerts);
Status check(const AlertSettings& alerts);

struct AlertTarget {
  std::string url;
  std::string format;
  std::string camera = {};  // The first camera that has this webhook, if it is a camera's.
};
// The distinct webhooks that the hub's records call for.
std::vector<AlertTarget> alert_targets(const std::map<std::string, std::string>& records);
AlertSettings alert_settings(const std::map<std::string, std::string>& records);

}  // namespace hyps
