#include "common/api/settings/alerts.hpp"

#include <algorithm>

#include "common/api/settings/camera.hpp"

namespace hyps {

SettingTable settings_of(AlertSettings& alerts) {
  return {Setting("webhook", &alerts.webhook,
                  "URL that gets the alerts; `cameras` for the webhooks of all cameras, or `none` "
                  "[cameras]",
                  Setting::kSecret),
          Setting("webhook_format", &alerts.webhook_format,
                  "The service behind that URL; plain suits ntfy")
              .one_of(webhook_formats())};
}

Status check(const AlertSettings& alerts) {
  return alerts.has_url() ? check_webhook(alerts.webhook) : Status();
}

AlertSettings alert_settings(const std::map<std::string, std::string>& records) {
  const auto record = records.find(kAlertsRecord);
  if (record == records.end()) return {};
  const auto stored = reply::read<AlertSettings>(parse_json_or_discard(record->second));
  return stored && check(*stored) ? *stored : AlertSettings();
}

std::vector<AlertTarget> alert_targets(const std::map<std::string, std::string>& records) {
  const AlertSettings settings = alert_settings(records);
  if (settings.has_url()) return {{settings.webhook, settings.webhook_format}};
  std::vector<AlertTarget> targets;
  for (const auto& [key, text] : records) {
    if (settings.webhook == AlertSettings::kNone || !key.starts_with(kCameraRecords)) continue;
    const auto camera = reply::read<Camera>(parse_json_or_discard(text));
    if (camera && check_webhook(camera->webhook) && !camera->notifications.is_muted &&
        std::ranges::count(targets, camera->webhook, &AlertTarget::url) == 0)
      targets.push_back({camera->webhook, camera->notifications.format, camera->name});
  }
  return targets;
}

}  // namespace hyps
