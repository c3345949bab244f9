#include "services/hub/api/cameras.hpp"

#include "common/api/settings/camera.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::hub {
namespace {

// It is an empty object if the camera is unknown or its record is damaged.
nlohmann::json definition_of(const ClientRecords& records, const std::string& camera) {
  auto json = parse_json_or_discard(records.latest(kCameraRecords + camera));
  return json.is_object() ? json : nlohmann::json::object();
}

std::optional<std::string> camera_of_switch(const Api& api, const std::string& topic) {
  const home_assistant::Settings settings = sensor_settings(api.state.config);
  for (const std::string& name : api.records.cameras()) {
    if (topic == "hyps/camera/" + name + "/switch" ||
        topic == topic_of(settings, {home_assistant::camera_key(name), {}, {}}, "switch")) {
      return name;
    }
  }
  return std::nullopt;
}

}  // namespace

void on_camera_switch(Api& api, const std::string& topic, const Blob& payload) {
  if (!topic.ends_with("/switch") || payload.empty()) return;
  const auto camera = camera_of_switch(api, topic);
  const std::string word = lower_case(payload.text().substr(0, 7));
  const bool is_about_webhook = word == "mute" || word == "unmute";
  nlohmann::json definition = definition_of(api.records, camera.value_or(""));
  if (!camera || definition.empty() || (word != "on" && word != "off" && !is_about_webhook)) {
    return api.io.log(
        Log::Level::warn, "switch.ignored",
        {{"topic", topic}, {"why", "name a camera, and send ON, OFF, MUTE or UNMUTE"}});
  }
  // The record has a key only while it differs from the default.
  const char* key = is_about_webhook ? "mute" : "enabled";
  const bool needs_key = word == "off" || word == "mute";
  if (definition.contains(key) == needs_key) return;
  definition.erase(key);
  if (needs_key) definition[key] = is_about_webhook;
  api.records.write(kCameraRecords + *camera, dump(definition), /*is_urgent=*/true,
                    [&io = api.io](const Status& status) {
                      if (status) io.sync([](const Status&) {});
                    });
}

std::string cameras_text(const Api& api) {
  std::vector<reply::CameraSummary> list;
  const auto& health = api.state.gateways.health().cameras;
  for (const std::string& name : api.records.cameras()) {
    const auto found = health.find(name);
    list.push_back({name, text_in(definition_of(api.records, name), "model"),
                    found == health.end() ? protocol::CameraState::starting : found->second.state});
  }
  return list_text(list);
}

bool is_without_camera(const ClientRecords& records, const JobSummary& job) {
  return !job.is_discoverable && !job.source.empty() &&
         definition_of(records, job.source).value("model", nlohmann::json()) != job.model.text;
}

bool has_masks(const ClientRecords& records, const std::string& camera) {
  return definition_of(records, camera).contains("masks");
}

bool is_of_mqtt_camera(const ClientRecords& records, const JobSummary& job) {
  if (!job.is_discoverable || !records.all().contains(kCameraRecords + job.source)) return false;
  const nlohmann::json camera = definition_of(records, job.source);
  return text_in(camera, "url") == video::kMqttAddress &&
         text_in(camera, "model") == job.model.text && !camera.contains("enabled");
}

}  // namespace hyps::hub
